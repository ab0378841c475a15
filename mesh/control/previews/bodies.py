"""The released name of `mesh.api.bodies.previews`."""

from mesh.api.bodies.previews import *
