"""Files in any format, which a function of the user's (`--parse`) converts record by record."""
