"""From a hit to a point that can be shaded: attributes interpolated, in the world, facing the viewer."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from mesh.render.frames import Frame, tangent_basis
from mesh.render.geometry import (
    FIRST,
    FIRST_COLOR,
    FIRST_UV1,
    FIRST_VERTEX,
    FLIP,
    MATERIAL,
    NORMAL,
    NORMAL_MATRIX,
    POSITION,
    SCALE,
    TANGENT,
    TO_WORLD,
    UV,
)
from mesh.render.kernel import inlined, merged, step
from mesh.render.materials import (
    COAT,
    COAT_NORMAL_MAP,
    FIRST_TEXTURE,
    NORMAL_MAP,
    NORMAL_SCALE,
    Spot,
    base_color,
    mapped_normal,
)
from mesh.render.math import ONE, ZERO, sqrt
from mesh.render.ray import Hit
from mesh.render.vec3 import WHITE, Color, Vec3, color_at, cross, dot, length, normalize, vec3_at

f32 = np.float32


class Vertex(NamedTuple):
    """The point where a ray hit a surface.

    `normal` is the triangle's normal on the side that the ray came from, and `cosine` is the cosine between
    it and the ray. `side` is 1 for the front and -1 for the back. `width` is the width of the ray's cone at
    the hit. `color` and `alpha` are the base colour.
    """

    hit: Hit
    material: np.int32
    position: Vec3
    normal: Vec3
    side: np.float32
    cosine: np.float32
    width: np.float32
    spot: Spot
    color: Color
    alpha: np.float32


@merged
def _normal_to_world(instances, instance, normal):
    k = NORMAL_MATRIX
    return normalize(
        Vec3(
            dot(vec3_at(instances, instance, k), normal),
            dot(vec3_at(instances, instance, k + 3), normal),
            dot(vec3_at(instances, instance, k + 6), normal),
        )
    )


@merged
def _corners(geometry, instance, prim):
    """A triangle's three vertices, counted in the mesh."""
    triangle = geometry.ints[instance, FIRST] + prim
    c = geometry.corners
    return c[triangle, 0], c[triangle, 1], c[triangle, 2]


@merged
def _face(vertices, a, b, c):
    """A triangle's normal, as long as it has area (twice the triangle's); and one over that, or 0."""
    first = vec3_at(vertices, a, POSITION)
    normal = cross(vec3_at(vertices, b, POSITION) - first, vec3_at(vertices, c, POSITION) - first)
    area = length(normal)
    return normal, ONE / area if area > ZERO else ZERO


@merged
def geometric_normal(geometry, instance, prim):
    """The unit normal of a triangle in the world, on its front side."""
    first = geometry.ints[instance, FIRST_VERTEX]
    a, b, c = _corners(geometry, instance, prim)
    normal, inverse = _face(geometry.vertices, first + a, first + b, first + c)
    return _normal_to_world(geometry.instances, instance, normal * inverse)


@merged
def spot_at(geometry, instance, prim, u, v, width, jitter):
    """The Spot of a hit; `width` is the ray's cross section there, in metres."""
    ints, vertices = geometry.ints, geometry.vertices
    first = ints[instance, FIRST_VERTEX]
    p, q, r = _corners(geometry, instance, prim)
    i, j, k = first + p, first + q, first + r
    w = ONE - u - v
    u0 = vertices[i, UV] * w + vertices[j, UV] * u + vertices[k, UV] * v
    v0 = vertices[i, UV + 1] * w + vertices[j, UV + 1] * u + vertices[k, UV + 1] * v
    u1, v1 = u0, v0
    second = ints[instance, FIRST_UV1]
    if second >= 0:
        at = geometry.uv1
        u1 = at[second + p, 0] * w + at[second + q, 0] * u + at[second + r, 0] * v
        v1 = at[second + p, 1] * w + at[second + q, 1] * u + at[second + r, 1] * v
    color, alpha = WHITE, ONE
    tint = ints[instance, FIRST_COLOR]
    if tint >= 0:
        c = geometry.colors
        color = color_at(c, tint + p, 0) * w + color_at(c, tint + q, 0) * u + color_at(c, tint + r, 0) * v
        alpha = c[tint + p, 3] * w + c[tint + q, 3] * u + c[tint + r, 3] * v
    # Texture area over area, both rooted: how much of the texture a width covers.
    _, inverse = _face(vertices, i, j, k)
    du1, dv1 = vertices[j, UV] - vertices[i, UV], vertices[j, UV + 1] - vertices[i, UV + 1]
    du2, dv2 = vertices[k, UV] - vertices[i, UV], vertices[k, UV + 1] - vertices[i, UV + 1]
    density = sqrt(abs(du1 * dv2 - du2 * dv1) * inverse)
    footprint = width * density / geometry.instances[instance, SCALE]
    return Spot(u0, v0, u1, v1, color, alpha, footprint, jitter)


@inlined
def vertex_at(geometry, materials, ray, hit, jitter):
    """The Vertex where the ray's hit is."""
    material = geometry.ints[hit.instance, MATERIAL]
    normal, side = geometric_normal(geometry, hit.instance, hit.triangle), ONE
    if dot(normal, ray.direction) > ZERO:
        normal, side = -normal, -ONE
    cosine = -dot(normal, ray.direction)
    width = ray.width + ray.spread * hit.t
    across = width / sqrt(max(cosine, f32(0.01)))
    spot = spot_at(geometry, hit.instance, hit.triangle, hit.u, hit.v, across, jitter)
    color, alpha = base_color(materials, material, spot)
    position = ray.origin + hit.t * ray.direction
    return Vertex(hit, material, position, normal, side, cosine, width, spot, color, alpha)


@step
def _bend(normal, o):
    """A normal that the viewer in direction o can see, as near the given one as can be."""
    cosine = dot(normal, o)
    least = f32(0.02)
    if cosine >= least:
        return normal
    return normalize(normal + (least - cosine) * o)


@inlined
def frame_at(geometry, materials, vertex, o):
    """The shading frame of a vertex seen from the unit direction o."""
    vertices, m, material, spot = geometry.vertices, geometry.instances, vertex.material, vertex.spot
    instance, prim, u, v = vertex.hit.instance, vertex.hit.triangle, vertex.hit.u, vertex.hit.v
    first = geometry.ints[instance, FIRST_VERTEX]
    i, j, k = _corners(geometry, instance, prim)
    i, j, k = first + i, first + j, first + k
    w = ONE - u - v
    normal = _normal_to_world(
        m,
        instance,
        vec3_at(vertices, i, NORMAL) * w
        + vec3_at(vertices, j, NORMAL) * u
        + vec3_at(vertices, k, NORMAL) * v,
    )
    along = (
        vec3_at(vertices, i, TANGENT) * w
        + vec3_at(vertices, j, TANGENT) * u
        + vec3_at(vertices, k, TANGENT) * v
    )
    t, b = tangent_basis(
        normal,
        Vec3(
            dot(vec3_at(m, instance, TO_WORLD), along),
            dot(vec3_at(m, instance, TO_WORLD + 4), along),
            dot(vec3_at(m, instance, TO_WORLD + 8), along),
        ),
        -ONE if vertices[i, TANGENT + 3] * m[instance, FLIP] < ZERO else ONE,
    )
    coat = normal
    if (
        materials.flags[material, FIRST_TEXTURE + COAT_NORMAL_MAP] >= 0
        and materials.factors[material, COAT] > ZERO
    ):
        bent = mapped_normal(materials, material, COAT_NORMAL_MAP, spot, ONE)
        coat = normalize(t * bent.x + b * bent.y + normal * bent.z)
    if materials.flags[material, FIRST_TEXTURE + NORMAL_MAP] >= 0:
        bent = mapped_normal(materials, material, NORMAL_MAP, spot, materials.factors[material, NORMAL_SCALE])
        normal = normalize(t * bent.x + b * bent.y + normal * bent.z)
    normal, coat = _bend(normal * vertex.side, o), _bend(coat * vertex.side, o)
    t, b = tangent_basis(normal, t, ONE)
    return Frame(t, b, normal, coat)


@merged
def turned(frame, cosine, sine):
    """The frame with its tangents turned about the normal."""
    t, b = frame.tangent, frame.bitangent
    return Frame(cosine * t + sine * b, cosine * b - sine * t, frame.normal, frame.coat)
