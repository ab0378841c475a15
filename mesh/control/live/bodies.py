"""The released name of `mesh.api.bodies.live`."""

from mesh.api.bodies.live import *
