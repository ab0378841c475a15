"""One function for each choice. Importing this package registers them all. See `recipes.choice`."""

from tools.differential.choices import (
    addons,
    animation,
    caches,
    carried_state,
    files,
    handlers,
    libraries,
    output,
    requests,
    routes,
    simulations,
    visibility,
)

__all__ = [
    "addons",
    "animation",
    "caches",
    "carried_state",
    "files",
    "handlers",
    "libraries",
    "output",
    "requests",
    "routes",
    "simulations",
    "visibility",
]
