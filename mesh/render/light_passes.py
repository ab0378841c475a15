"""Splits light by the lobe that sent it to the camera: diffuse, glossy or transmission, and direct or indirect.

The split is made at the first surface that a path hits, ignoring any that it passes by alpha. Light from behind it is
transmission. Of other light, the diffuse part is the share that Lambert's lobe and the sheen scatter for that
direction. The rest is glossy: reflection by metals, dielectrics, films, glass and clearcoats. As in Cycles, the split
uses each lobe's share of the BSDF, and not which lobe was sampled, so the parts are no noisier than their sum.

A path stores the data for this in a record, float32 (RECORD,). The record is empty if these passes are not wanted, so
one kernel serves both cases.
"""

from __future__ import annotations

from mesh.render.kernel import inlined, step
from mesh.render.math import INV_PI, ONE, ZERO
from mesh.render.sheen import sheen
from mesh.render.vec3 import BLACK, Color, Vec3, component, largest

PASSES = 18
"""The length of the passes that `divide_light` writes at the start of a record.

They are diffuse direct, diffuse indirect, glossy direct and so on, with three colours each. The data about the first
surface follows.
"""
_ASKED = PASSES
"""The offset of the light sample: its contribution, its direction and the BSDF's value, with three numbers each."""
_FOLLOWED = _ASKED + 9
"""The offset of the direction that the path followed, and of the BSDF's value for it."""
_SCATTERED = _FOLLOWED + 6
"""The offset of the diffuse colour, the sheen's colour, the direction to the viewer, and the sheen's roughness."""
RECORD = _SCATTERED + 10


@step
def begin_record(record):
    """Clear the record for a new path."""
    for k in range(record.shape[0]):
        record[k] = ZERO


@step
def _write(record, at, triple):
    record[at], record[at + 1], record[at + 2] = triple


@step
def _color(record, at):
    return Color(record[at], record[at + 1], record[at + 2])


@step
def _direction(record, at):
    return Vec3(record[at], record[at + 1], record[at + 2])


@inlined
def note_surface(record, lobes):
    """Record the first surface's diffuse and sheen lobes."""
    _write(record, _SCATTERED, lobes.diffuse)
    _write(record, _SCATTERED + 3, lobes.cloth.color)
    _write(record, _SCATTERED + 6, lobes.o)
    record[_SCATTERED + 9] = lobes.cloth.roughness


@step
def note_asked(record, i, value, light):
    """Record the light sample at the first surface: its direction `i`, the BSDF's value, and its contribution."""
    _write(record, _ASKED, light)
    _write(record, _ASKED + 3, i)
    _write(record, _ASKED + 6, value)


@step
def note_followed(record, i, value):
    """Record the direction `i` in which the path leaves the first surface, and the BSDF's value."""
    _write(record, _FOLLOWED, i)
    _write(record, _FOLLOWED + 3, value)


@step
def _share(part, whole):
    return min(part / whole, ONE) if whole > ZERO else ZERO


@step
def _shares(record, at):
    """Return the diffuse share (Color) of light from the direction stored at `at`, and whether that light is transmitted."""
    i = _direction(record, at)
    if not i.z > ZERO:
        return BLACK, i.z < ZERO
    diffuse, cloth = i.z * INV_PI * _color(record, _SCATTERED), _color(record, _SCATTERED + 3)
    if largest(cloth) > ZERO:
        diffuse += sheen(_direction(record, _SCATTERED + 6), i, record[_SCATTERED + 9]) * cloth
    value = _color(record, at + 3)
    return Color(_share(diffuse.r, value.r), _share(diffuse.g, value.g), _share(diffuse.b, value.b)), False


@step
def divide_light(record, scale, direct, indirect):
    """Fill the record's passes from the `direct` and `indirect` light. `scale` is the factor of the firefly clamp."""
    asked, asked_through = _shares(record, _ASKED + 3)
    met, met_through = _shares(record, _FOLLOWED)
    for c in range(3):
        whole, met_share = component(direct, c), component(met, c)
        # A sample whose light is NaN contributes nothing.
        light = min(record[_ASKED + c] * scale, whole) if whole > ZERO else ZERO
        _divide(record, c, component(asked, c), asked_through, light)
        _divide(record, c, met_share, met_through, whole - light)
        _divide(record, 3 + c, met_share, met_through, component(indirect, c))


@step
def _divide(record, at, share, through, light):
    if through:
        record[12 + at] += light
    else:
        record[at] += light * share
        record[6 + at] += light - light * share
