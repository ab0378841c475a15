"""The released name of `mesh.api.errors`."""

from mesh.api.errors import *
