"""A store that raises an AttributeError for every request."""


class Store:
    def __init__(self, context):
        self.rows = dict(context.stored)

    def on_start(self, out):
        pass

    def on_timer(self, name, out):
        pass

    def on_message(self, sender, message, out):
        out.send(sender, self.row[message.key])
