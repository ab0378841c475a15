"""The choices of a batch. A recipe is the set of its choices that are not defaults."""

from __future__ import annotations

from collections.abc import Iterable

from tools.differential.recipes import BadRecipe

Recipe = frozenset[str]

FILE_SLOTS = {
    "cameras": ("own_cameras", "linked_camera", "linked_namesake", "two_libraries", "same_file_name"),
    "rig": (
        "no_rig",
        "own_marker",
        "active_in_rig",
        "marker_in_rig",
        "namesake_in_rig",
        "idle_rig",
        "background_camera",
    ),
    "scenes": ("one_scene", "own_scene", "linked_scene", "namesake_scene", "two_linked_scenes"),
    "compositor": (
        "no_compositor",
        "one_layer",
        "one_layer_to_files",
        "file_node_per_layer",
        "file_input_per_layer",
        "combined",
        "combined_and_files",
    ),
    "layers": ("two_layers", "second_is_shown", "three_layers", "disabled_layer", "shown_is_disabled"),
    "pass": ("no_pass", "mist", "depth", "light_group", "colour_aov", "value_aov", "cryptomatte"),
    "wiring": ("direct", "nested_groups", "muted_mix", "loose_node", "group_input", "layers_in_group"),
    "backdrop": ("no_backdrop", "shared_camera", "backdrop_camera", "backdrop_marker", "linked_backdrop"),
    "format": ("png", "multilayer_exr"),
}
REQUEST_SLOTS = {
    "camera option": (
        "saved_camera",
        "all_cameras",
        "cameras_by_name",
        "cameras_by_full_name",
        "plain_camera",
        "plain_bare_camera",
        "ambiguous_camera",
    ),
    "layer option": ("saved_layers", "each_view_layer"),
    "scene option": ("saved_scene", "all_scenes", "scenes_by_name", "plain_scene", "ambiguous_scene"),
    "output": ("one_folder", "placeholders"),
}
SLOTS = FILE_SLOTS | REQUEST_SLOTS
"""The first choice of a slot is its default."""

BLENDER_5 = "compositor_groups"
"""The ability of a Blender whose compositor is a node group."""

_COMPOSITORS = SLOTS["compositor"][1:]
_NEEDS: tuple[tuple[tuple[str, ...], tuple[str, ...]], ...] = (
    (SLOTS["wiring"][1:] + SLOTS["backdrop"][1:], _COMPOSITORS),
    (("group_input", "layers_in_group"), (BLENDER_5,)),
    (("group_input",), ("two_layers", "three_layers", "disabled_layer", "shown_is_disabled")),
    (("shown_is_disabled",), ("each_view_layer",)),
    (("ambiguous_camera",), ("two_libraries",)),
    (("ambiguous_scene",), ("two_linked_scenes",)),
    (("scenes_by_name", "plain_scene"), SLOTS["scenes"][1:]),
)
"""Each choice on the left needs one of the choices or abilities on the right."""


def chosen(recipe: Recipe, slot: str) -> str:
    return next((name for name in SLOTS[slot] if name in recipe), SLOTS[slot][0])


def with_choice(recipe: Recipe, slot: str, name: str) -> Recipe:
    return recipe.difference(SLOTS[slot]) | ({name} - {SLOTS[slot][0]})


def names_of(recipe: Recipe) -> list[str]:
    return [name for names in SLOTS.values() for name in names if name in recipe]


def unmet_needs(recipe: Recipe, abilities: frozenset[str]) -> list[str]:
    present = abilities.union(chosen(recipe, slot) for slot in SLOTS)
    return [
        f"{name} needs {' or '.join(needed)}"
        for names, needed in _NEEDS
        for name in names
        if name in recipe and present.isdisjoint(needed)
    ]


def parse(names: Iterable[str]) -> Recipe:
    """Raises BadRecipe."""
    slots = {name: slot for slot, choices in SLOTS.items() for name in choices}
    recipe, taken = Recipe(), dict[str, str]()
    for name in names:
        if name not in slots:
            raise BadRecipe(f"There is no choice {name} for a batch. Available: {', '.join(slots)}.")
        if (other := taken.setdefault(slots[name], name)) != name:
            raise BadRecipe(f"{other} and {name} are alternatives. Remove one of them.")
        recipe = with_choice(recipe, slots[name], name)
    return recipe
