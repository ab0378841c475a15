"""The released name of `mesh.api.bodies.movies`."""

from mesh.api.bodies.movies import *
