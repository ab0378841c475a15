"""The released name of `mesh.api.bodies.web`."""

from mesh.api.bodies.web import *
