"""Choices, and which of them fit together. A recipe has at most one choice in each slot."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from enum import Enum, auto

from tools.differential.shot import Shot

Step = Callable[[Shot], None]


class Slot(Enum):
    """The choices are applied in this order. The output has three slots, and the request has five."""

    WHAT = auto()
    FILES = auto()
    VISIBILITY = auto()
    ROUTE = auto()
    FORMAT = auto()
    SHAPE = auto()
    COLOUR = auto()
    FRAMES = auto()
    OVERRIDE = auto()
    MODE = auto()
    PASSES = auto()
    NODES = auto()
    PATHS = auto()
    CACHE = auto()


@dataclass(frozen=True, slots=True, eq=False)
class Choice:
    slot: Slot
    name: str
    apply: Step
    traits: frozenset[str]
    needs: frozenset[str]
    avoids: frozenset[str]
    variables: Mapping[str, str]

    @property
    def is_default(self) -> bool:
        return self is CHOICES[self.slot][0]


Recipe = tuple[Choice, ...]
"""One choice for each slot, in the order of the slots."""

CHOICES: dict[Slot, list[Choice]] = {slot: [] for slot in Slot}
"""The first choice of a slot is its default. It fits every recipe."""


class BadRecipe(Exception):
    """The names do not describe a scene that can be built."""


def choice(
    slot: Slot, *, has: str = "", needs: str = "", avoids: str = "", **variables: str
) -> Callable[[Step], Step]:
    """Register a function as a choice.

    `has` lists its traits, and its name is one too. Another choice or the Blender must have each trait in `needs`, and no
    choice may have one in `avoids`. `variables` are set for the user's Blender and terminal, but not for the nodes.
    """

    def register(step: Step) -> Step:
        name = step.__name__
        traits, needed, avoided = (frozenset(words.split()) for words in (f"{name} {has}", needs, avoids))
        CHOICES[slot].append(Choice(slot, name, step, traits, needed, avoided, variables))
        return step

    return register


def is_possible(chosen: Iterable[Choice], abilities: frozenset[str]) -> bool:
    """Whether some recipe for a Blender with these abilities contains all of `chosen`."""
    chosen = tuple(chosen)
    traits = abilities.union(*(one.traits for one in chosen))
    if any(one.avoids & traits for one in chosen):
        return False
    unmet = sorted(need for one in chosen for need in one.needs - traits)
    if not unmet:
        return True
    taken = {one.slot for one in chosen}
    providers = (one for slot in Slot if slot not in taken for one in CHOICES[slot] if unmet[0] in one.traits)
    return any(is_possible((*chosen, one), abilities) for one in providers)


def with_defaults(chosen: Iterable[Choice]) -> Recipe:
    by_slot = {one.slot: one for one in chosen}
    return tuple(by_slot.get(slot, CHOICES[slot][0]) for slot in Slot)


def names_of(recipe: Recipe) -> list[str]:
    """The names of the choices that are not defaults."""
    return [one.name for one in recipe if not one.is_default]


def parse(names: Iterable[str]) -> Recipe:
    """Raises BadRecipe."""
    known = {one.name: one for choices in CHOICES.values() for one in choices}
    chosen: dict[Slot, Choice] = {}
    for name in names:
        if name not in known:
            raise BadRecipe(f"There is no choice {name}. `python -m tools.differential choices` lists them.")
        other = chosen.setdefault(known[name].slot, known[name])
        if other.name != name:
            raise BadRecipe(f"{other.name} and {name} are alternatives. Remove one of them.")
    return with_defaults(chosen.values())


def variables_of(recipe: Recipe, project: object) -> dict[str, str]:
    """The user's environment variables. `project` is a folder that contains `ocio`."""
    return {name: value.format(project=project) for one in recipe for name, value in one.variables.items()}
