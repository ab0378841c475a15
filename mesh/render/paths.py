"""The path tracer: one path per sample, with next-event estimation and multiple importance sampling.

`trace_path` is the path integrator of Pharr, Jakob and Humphreys, "Physically Based Rendering", 4th edition, section
13.4. At every vertex it samples one light (`direct`), and follows one direction, which may hit a light by chance
(`emitters`).
"""

from __future__ import annotations

import numpy as np

from mesh.render.accel_traverse import closest
from mesh.render.bsdf import sample_direction, value_and_density
from mesh.render.camera import camera_ray, depth_of, has_lens
from mesh.render.direct import light_asked
from mesh.render.emitters import emitter_met, environment_met
from mesh.render.filter import filter_offset
from mesh.render.frames import leave_surface, to_local, to_world
from mesh.render.geometry import OBJECT
from mesh.render.hits import frame_at, turned, vertex_at
from mesh.render.kernel import merged
from mesh.render.light_passes import begin_record, note_followed, note_surface
from mesh.render.light_tree import Receiver
from mesh.render.lobes import make_lobes
from mesh.render.materials import (
    ABSORPTION,
    DOUBLE_SIDED,
    EMITS,
    TRANSMISSION,
    UNLIT,
    coverage,
    surface_at,
)
from mesh.render.math import HALF, ONE, ZERO, exp, sqrt
from mesh.render.path import NO_SURFACE, FirstSurface, path_result
from mesh.render.ray import Ray
from mesh.render.sampler import (
    CHOICE,
    COVERAGE,
    DIRECTION,
    FILTER,
    FIRST_BOUNCE,
    LENS,
    PER_BOUNCE,
    draw,
    draw_loose,
    draw_seed,
    start_sample,
)
from mesh.render.trace import (
    ABSORBED,
    BOUNCE,
    CAMERA,
    DEEP,
    EMIT,
    END,
    MISS,
    NO_PLACE,
    PASS,
    PASSED_MANY,
    ROULETTE,
    UNLIT_SURFACE,
    VERTEX,
    note,
)
from mesh.render.vec3 import BLACK, NOWHERE, WHITE, Color, Vec3, largest

f32 = np.float32

_FAR = f32(np.inf)
_MOST_PASSED = 256
_LEAST_CHANCE = f32(0.05)
"""The minimum probability that a path survives Russian roulette."""
_NO_RECEIVER = Receiver(NOWHERE, Vec3(ZERO, ZERO, ONE), False)


@merged
def _passing_number(sampler, bounce, passed):
    """Return the random number that decides whether a ray passes through a surface, after `passed` earlier ones.

    It is well distributed for the first two, because any noise shows in a view through a window.
    """
    if passed >= 2:
        return draw_loose(sampler, 16 + passed + 1024 * bounce)
    first, second = draw(sampler, FIRST_BOUNCE + PER_BOUNCE * bounce + COVERAGE)
    return first if passed == 0 else second


@merged
def _covered(materials, vertex, bounce):
    """Return the fraction of a ray that the surface stops."""
    material = vertex.material
    one_sided = materials.flags[material, DOUBLE_SIDED] == 0
    if bounce == 0 and vertex.side < ZERO and one_sided and materials.factors[material, TRANSMISSION] == ZERO:
        # As in every glTF viewer, the camera sees through the back of single-sided surfaces.
        return ZERO
    return coverage(materials, material, vertex.alpha)


@merged
def _let_through(materials, medium, distance):
    """Return a medium's transmittance over `distance` metres (Beer's law)."""
    factors = materials.factors
    return Color(
        exp(-distance * factors[medium, ABSORPTION]),
        exp(-distance * factors[medium, ABSORPTION + 1]),
        exp(-distance * factors[medium, ABSORPTION + 2]),
    )


@merged
def _lobes_at(world, vertex, frame, direction, seed):
    """Return the BSDF at a ray's hit, and its shading frame, rotated by the material's anisotropy."""
    materials, material = world.materials, vertex.material
    surface, cosine, sine = surface_at(materials, material, vertex.spot, vertex.color, vertex.side)
    if surface.anisotropy > ZERO:
        frame = turned(frame, cosine, sine)
    geometric, coat = to_local(frame, vertex.normal), to_local(frame, frame.coat)
    return make_lobes(world.tables.albedo, surface, -to_local(frame, direction), geometric, coat, seed), frame


@merged
def _first_ray(tables, sampler, x, y, log):
    """Return a camera ray through pixel (x, y), offset from its centre by the pixel filter."""
    u, v = draw(sampler, FILTER)
    film_x = f32(x) + HALF + filter_offset(tables.pixel_filter, u)
    film_y = f32(y) + HALF + filter_offset(tables.pixel_filter, v)
    u, v = draw(sampler, LENS) if has_lens(tables.camera) else (ZERO, ZERO)
    ray = camera_ray(tables.camera, film_x, film_y, u, v)
    note(log, CAMERA, 0, NO_PLACE, (ray.origin, ray.direction, film_x, film_y))
    return ray


@merged
def _first_surface(world, vertex, frame):
    depth = depth_of(world.tables.camera, vertex.position)
    object_id = world.geometry.ints[vertex.hit.instance, OBJECT]
    return FirstSurface(ONE, vertex.color, frame.normal, vertex.position, depth, object_id, vertex.material)


@merged
def _survival(most, first_most):
    """Return the probability that a path survives Russian roulette. `most` is its throughput's largest component.

    Light from the second surface on is indirect. A dark first surface dims it, but dims the whole pixel too. So the
    throughput is measured relative to `first_most`, its value after the first surface.
    """
    return max(most / first_most, _LEAST_CHANCE) if most < first_most else ONE


@merged
def trace_path(world, x, y, sample, scratch, record, log):
    """Trace one sample of pixel (x, y), and return its Path.

    If `log` is given, it receives the path's events. If `record` is not empty, it receives the light by lobe (see
    `light_passes`).
    """
    materials, lights = world.materials, world.lights
    sampler = start_sample(world.sequence, x, y, sample)
    ray = _first_ray(world.tables, sampler, x, y, log)
    jitter = draw_loose(sampler, 1)
    begin_record(record)

    # Light that the camera sees directly, from surfaces and from the environment; all other light; and what of that had
    # come by one surface when the path reached its second one.
    emission, background, light, direct, is_split = BLACK, BLACK, BLACK, BLACK, False
    first = NO_SURFACE
    throughput, first_most = WHITE, ONE
    # How the path left its last vertex: the receiver for light sampling, the direction's density, and the distance
    # since.
    receiver, density, travelled = _NO_RECEIVER, ZERO, ZERO
    # The material of the glass that the path is in, if any.
    medium = np.int32(-1)
    bounce = 0
    # Surfaces that let the ray pass: since the path's last vertex, and in all.
    passed, passed_in_all = 0, 0
    while True:
        hit = closest(world.everything, ray.origin, ray.direction, ZERO, _FAR, scratch)

        # A ray that hits nothing ends with the light of the environment.
        if hit.instance < 0:
            ending = -1
            if lights.chance[0] > ZERO or bounce == 0:
                radiance, weight = environment_met(world, ray.direction, density, bounce)
                contribution = throughput * radiance * weight
                light += contribution
                note(log, MISS, bounce, NO_PLACE, (radiance, weight, contribution, ray.direction))
            if bounce == 0:
                background, light = light, BLACK
            break

        vertex = vertex_at(world.geometry, materials, ray, hit, jitter)
        material, place = vertex.material, (hit.instance, hit.triangle, vertex.material)
        if medium >= 0:
            throughput *= _let_through(materials, medium, hit.t)
        travelled += hit.t

        # A surface with alpha may let the ray pass.
        covered = _covered(materials, vertex, bounce)
        if covered < ONE and covered <= _passing_number(sampler, bounce, passed):
            note(log, PASS, bounce, place, (vertex.position, covered))
            passed += 1
            passed_in_all += 1
            if passed_in_all > _MOST_PASSED:
                ending = PASSED_MANY
                break
            beyond = leave_surface(vertex.position, -vertex.normal, hit.t)
            ray = Ray(beyond, ray.direction, vertex.width, ray.spread)
            continue
        note(log, VERTEX, bounce, place, (vertex.position, vertex.normal, hit.t, vertex.side, throughput))

        # Add the light that the surface gives off.
        shines = vertex.side > ZERO or materials.flags[material, DOUBLE_SIDED] != 0
        if materials.flags[material, EMITS] != 0 and shines:
            radiance, weight = emitter_met(world, vertex, receiver, density, travelled, bounce)
            contribution = throughput * radiance * weight
            light += contribution
            note(log, EMIT, bounce, place, (radiance, weight, contribution))
        unlit = materials.flags[material, UNLIT] != 0
        if unlit:
            contribution = throughput * vertex.color
            light += contribution
            note(log, EMIT, bounce, place, (vertex.color, ONE, contribution))

        frame = frame_at(world.geometry, materials, vertex, -ray.direction)
        if bounce == 0:
            emission, light = light, BLACK
            first = _first_surface(world, vertex, frame)
        elif not is_split:
            direct, is_split = light, True
        if unlit or bounce >= world.limits.max_depth:
            ending = UNLIT_SURFACE if unlit else DEEP
            break

        # Make the BSDF of the material.
        lobes, frame = _lobes_at(world, vertex, frame, ray.direction, draw_seed(sampler, 8 + 1024 * bounce))
        if bounce == 0 and record.shape[0] > 0:
            note_surface(record, lobes)

        # Sample a light. `choice` selects a light here and a lobe below. Sharing it is safe, because neither step
        # uses the other's result.
        see_through = lobes.chances.thin > ZERO or lobes.chances.glass > ZERO
        receiver = Receiver(vertex.position, frame.normal, see_through)
        pair = FIRST_BOUNCE + PER_BOUNCE * bounce
        choice, roulette = draw(sampler, pair + CHOICE)
        if lights.entries > 0:
            light += light_asked(
                world, vertex, frame, lobes, receiver, throughput, sampler, bounce, choice, scratch, record, log,
            )  # fmt: skip

        # Sample the BSDF for the path's next direction.
        u, v = draw(sampler, pair + DIRECTION)
        i = sample_direction(lobes, u, v, choice)
        value, density = value_and_density(lobes, i)
        if not density > ZERO:
            ending = ABSORBED
            break
        if bounce == 0 and record.shape[0] > 0:
            note_followed(record, i, value)
        throughput = throughput * value / density
        most = largest(throughput)
        if not most > ZERO:
            ending = ABSORBED
            break

        # Russian roulette.
        first_most = min(most, ONE) if bounce == 0 else first_most
        survival = _survival(most, first_most)
        if roulette >= survival:
            ending = ROULETTE
            break
        throughput /= survival

        # Leave on the side to which the direction leads.
        direction, normal = to_world(frame, i), vertex.normal
        note(log, BOUNCE, bounce, NO_PLACE, (direction, density, throughput, i.z))
        if i.z < ZERO:
            normal = -normal
            if lobes.chances.glass > ZERO:
                medium = material if vertex.side > ZERO else np.int32(-1)
        # A sample stands for the directions around it: about 1 / density of solid angle.
        spread = ray.spread + f32(0.15) / sqrt(density)
        ray = Ray(leave_surface(vertex.position, normal, hit.t), direction, vertex.width, spread)
        travelled = ZERO
        passed = 0
        bounce += 1

    if ending >= 0:
        note(log, END, bounce, NO_PLACE, (f32(ending),))
    if not is_split:
        direct = light
    return path_result(first, emission, background, light, direct, world.limits.clamp, bounce, record, log)
