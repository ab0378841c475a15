"""The released name of `mesh.api.choosing`."""

from mesh.api.choosing import *
