"""Applies a live view's deltas to a glTF scene. Fields have Blender's names, and values have glTF's units."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Generic, NamedTuple, TypeVar

import numpy as np

from mesh.engines.sampling import NOT_APPLIED
from mesh.model.live_view import DeltaKind, Deltas, SceneDelta
from mesh.scenes.description import Instance, Light, Material, Snapshot
from mesh.scenes.matrices import determinant3

Named = TypeVar("Named", Instance, Light, Material)


class _Field(NamedTuple):
    attribute: str
    length: int
    maximum: float = math.inf


_FIELDS = {
    (DeltaKind.LIGHTS, "energy"): _Field("intensity", 1),
    (DeltaKind.LIGHTS, "color"): _Field("color", 3),
    (DeltaKind.MATERIALS, "inputs.Base Color"): _Field("base_color", 4, 1.0),
    (DeltaKind.MATERIALS, "inputs.Metallic"): _Field("metallic", 1, 1.0),
    (DeltaKind.MATERIALS, "inputs.Roughness"): _Field("roughness", 1, 1.0),
    (DeltaKind.MATERIALS, "inputs.Emission Color"): _Field("emissive", 3),
    (DeltaKind.WORLDS, "inputs.Strength"): _Field("environment_factor", 1),
}


class _Refused(Exception):
    """The argument is the reason."""


class EditedScene:
    """One moment of a scene with its deltas applied. `refusals` has a message for each delta that was not."""

    def __init__(self, snapshot: Snapshot, materials: Sequence[Material], deltas: Deltas) -> None:
        self._instances, self._lights = _ByName(snapshot.instances), _ByName(snapshot.lights)
        self._materials = _ByName(materials)
        self.environment_factor = 1.0
        self.refusals: list[str] = []
        for delta in deltas:
            try:
                self._apply(delta)
            except _Refused as reason:
                self.refusals.append(f"{NOT_APPLIED}: {delta.field} of {delta.name!r}: {reason}")
        self.snapshot = replace(
            snapshot, instances=tuple(self._instances.items), lights=tuple(self._lights.items)
        )
        self.materials = tuple(self._materials.items)

    def _apply(self, delta: SceneDelta) -> None:
        if (delta.kind, delta.field) == (DeltaKind.SCENE, "frame"):
            return
        if (delta.kind, delta.field) == (DeltaKind.OBJECTS, "matrix_world"):
            self._move(delta.name, delta.value)
            return
        field = _FIELDS.get((delta.kind, delta.field))
        if field is None:
            raise _Refused("the built-in renderer cannot change this value")
        numbers = delta.value[:3] if (field.length, len(delta.value)) == (3, 4) else delta.value
        if len(numbers) != field.length or not all(0.0 <= number <= field.maximum for number in numbers):
            raise _Refused(f"expected {field.length} numbers from 0 to {field.maximum:g}")
        if delta.kind is DeltaKind.WORLDS:
            self.environment_factor = numbers[0]
            return
        items = self._lights if delta.kind is DeltaKind.LIGHTS else self._materials
        if not items.named(delta.name):
            raise _Refused("the scene has nothing with this name")
        items.change(delta.name, **{field.attribute: numbers if field.length > 1 else numbers[0]})

    def _move(self, name: str, value: tuple[float, ...]) -> None:
        if len(value) != 16 or value[12:] != (0, 0, 0, 1):
            raise _Refused("expected 16 numbers by rows, ending in 0, 0, 0, 1")
        if determinant3(value) == 0.0:
            raise _Refused("the matrix has a scale of 0")
        moved: list[Instance | Light] = [*self._instances.named(name), *self._lights.named(name)]
        if not moved:
            raise _Refused("the scene has nothing with this name")
        if not all(np.array_equal(one.transform, moved[0].transform) for one in moved):
            raise _Refused("several objects in different places have this name")
        matrix = np.array(value, np.float64).reshape(4, 4)
        self._instances.change(name, transform=matrix)
        self._lights.change(name, transform=matrix)


class _ByName(Generic[Named]):
    """A list of frozen records that can be changed by name. Several may share one name."""

    def __init__(self, items: Sequence[Named]) -> None:
        self.items: list[Named] = list(items)
        self._indices: dict[str, list[int]] = {}
        for index, item in enumerate(items):
            self._indices.setdefault(item.name, []).append(index)

    def named(self, name: str) -> list[Named]:
        return [self.items[index] for index in self._indices.get(name, ())]

    def change(self, name: str, **values: Any) -> None:
        for index in self._indices.get(name, ()):
            self.items[index] = replace(self.items[index], **values)
