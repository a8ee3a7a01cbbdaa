"""Turns off what the usual web servers do only for a developer or an administrator, however it was turned on.

A reloader needs a second process and polls the sources, which do not change during a run. A debug page has memory
addresses, which differ between runs. Users are ignored.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Any


def list_reloader_adapters(note: Callable[[str], None]) -> dict[str, Callable[[Any], None]]:
    """Return the function that changes each module. `note` receives the name of each feature that is left out."""

    def adapt_django(module: Any) -> None:
        def run(main: Callable[..., None], *arguments: Any, **keywords: Any) -> None:
            note("reloader")
            main(*arguments, **keywords)

        module.run_with_reloader = run

    def adapt_django_errors(module: Any) -> None:
        def respond(_: object, kind: type, *__: object, status_code: int = 500) -> Any:
            note("debug page")
            return module.HttpResponse(kind.__name__, status=status_code, content_type="text/plain")

        module.technical_500_response = respond

    def adapt_werkzeug_reloader(module: Any) -> None:
        def run(main: Callable[[], None], *_: object, **__: object) -> None:
            note("reloader")
            main()

        module.run_with_reloader = run

    def adapt_werkzeug_debugger(module: Any) -> None:
        def initialize(self: Any, app: Any, *_: object, **__: object) -> None:
            note("debugger")
            self.app = app
            self.trusted_hosts = []

        module.DebuggedApplication.__init__ = initialize
        module.DebuggedApplication.__call__ = lambda self, *arguments: self.app(*arguments)

    def adapt_uvicorn(module: Any) -> None:
        original = module.Config.__init__

        def initialize(*arguments: Any, **options: Any) -> None:
            if options.get("reload"):
                note("reloader")
                options.update(reload=False, workers=1)  # the reloader would start only one
            original(*arguments, **options)

        module.Config.__init__ = initialize

    def adapt_gunicorn(module: Any) -> None:
        module.Reload.validator = staticmethod(lambda _: False)
        module.User.validator = staticmethod(lambda _: os.geteuid())
        module.Group.validator = staticmethod(lambda _: os.getegid())
        module.WorkerTmpDir.validator = staticmethod(lambda _: None)

    return {
        "django.utils.autoreload": adapt_django,
        "django.views.debug": adapt_django_errors,
        "gunicorn.config": adapt_gunicorn,
        "uvicorn.config": adapt_uvicorn,
        "werkzeug._reloader": adapt_werkzeug_reloader,
        "werkzeug.debug": adapt_werkzeug_debugger,
    }
