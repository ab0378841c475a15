"""The rules for GPU jobs: their environment, their drivers' files, their caches and the reports about them."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

from mesh.cli.local.engines import engines_command
from mesh.engines.blender import Blender, builds
from mesh.engines.blender.builds import BuildLocation
from mesh.engines.blender.cards import offered_cards
from mesh.engines.blender.probing import Answer, BlenderProber
from mesh.engines.contract import Build
from mesh.engines.sandbox import gpu_cache
from mesh.engines.sandbox.gpu_environment import driver_paths
from mesh.engines.sandbox.launch import launch
from mesh.engines.sandbox.setting import is_sandboxed, offers_of
from mesh.errors import BadConfig
from mesh.model.ids import NodeId
from mesh.model.traits import Traits
from mesh.system import sandbox
from mesh.system.linux.system_paths import cards, driver_files
from tests.support.engine_lab import sleeping_job

DRIVER_VARIABLES = (
    *("OPTIX_CACHE_MAXSIZE", "HSA_OVERRIDE_GFX_VERSION", "GPU_DEVICE_ORDINAL", "ZE_AFFINITY_MASK"),
    *("ONEAPI_DEVICE_SELECTOR", "CYCLES_ONEAPI_ALL_DEVICES", "DRI_PRIME", "__NV_PRIME_RENDER_OFFLOAD"),
    *("__EGL_VENDOR_LIBRARY_FILENAMES", "VK_DRIVER_FILES", "CUDA_VISIBLE_DEVICES"),
)


def test_renderers_inherit_driver_variables_and_no_others(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        os,
        "environ",
        dict.fromkeys((*DRIVER_VARIABLES, "GITHUB_TOKEN", "DISPLAY", "OCIO", "OCIO_ACTIVE_VIEWS"), "1"),
    )

    assert set(launch("any", tmp_path, {}).environment) == {
        *DRIVER_VARIABLES,
        "HOME",
        "TMPDIR",
        "MESH_PRIVATE_FOLDERS",
    }


@pytest.mark.parametrize(
    ("needs", "expected"),
    [((), False), (("denoiser", "fluids"), False), (("gpu",), True), (("optix",), True), (("eevee",), True)],
)
def test_a_blender_job_is_a_gpu_job_if_it_needs_a_card_or_a_graphics_driver(
    needs: tuple[str, ...], expected: bool
) -> None:
    assert Blender().uses_gpu(Build("4.5.1"), needs) is expected


def test_a_search_path_opens_only_libraries_if_it_also_holds_the_node_s_keys(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("MESH_HOME", str(tmp_path / "home"))
    for name in ("libcuda.so.1", "notes.txt"):
        (tmp_path / name).touch()
    environment = {"LD_LIBRARY_PATH": f"{tmp_path}::relative:/srv/cuda", "VK_DRIVER_FILES": "/srv/icd.json"}

    assert driver_paths(environment) == (str(tmp_path / "libcuda.so.1"), "/srv/cuda", "/srv/icd.json")


CARD = "sys/devices/pci0000:00/0000:00:01.0/0000:01:00.0"
FAMILIES = {
    "CUDA and OptiX": (
        *("dev/nvidia0", "dev/nvidiactl", "dev/nvidia-uvm", "dev/nvidia-caps/nvidia-cap1", "proc/devices"),
        *("proc/modules", "proc/driver/nvidia/params", "proc/driver/nvidia-caps/mig-minors", "dev/dxg"),
        "sys/module/nvidia_uvm/initstate",
    ),
    "HIP": ("dev/kfd", "dev/dri/renderD128", "sys/module/amdgpu/initstate", f"{CARD}/numa_node"),
    "oneAPI": (
        "dev/dri/renderD128",
        "proc/sys/dev/i915/perf_stream_paranoid",
        f"{CARD}/drm/card0/gt_max_freq_mhz",
    ),
    "EGL and Vulkan": (
        *("dev/dri/card0", "dev/nvidia-modeset", "etc/drirc", "run/udev/data/c226:0", f"{CARD}/config"),
        "sys/devices/pci0000:00/0000:00:01.0/vendor",
    ),
}


@pytest.mark.parametrize("family", FAMILIES)
def test_the_rules_cover_what_each_driver_family_opens(family: str, tmp_path: Path) -> None:
    private = ("dev/sda", "proc/1/environ", "sys/devices/virtual/dmi/id/product_uuid", "etc/shadow")
    for name in (*FAMILIES[family], *private, f"{CARD}/vendor"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    (tmp_path / "sys/bus/pci/devices").mkdir(parents=True)
    (tmp_path / "sys/bus/pci/devices/0000:01:00.0").symlink_to(tmp_path / CARD)

    rules = [*cards(tmp_path), *driver_files(tmp_path)]

    covered = [
        name for name in (*FAMILIES[family], *private) if any(map((tmp_path / name).is_relative_to, rules))
    ]
    assert covered == list(FAMILIES[family])


def test_jobs_share_a_cache_only_with_the_same_node_user_and_permission_for_scripts() -> None:
    job, ada, eve = (
        replace(sleeping_job(), traits=Traits(series="shot")),
        NodeId(b"a" * 32),
        NodeId(b"e" * 32),
    )
    name = gpu_cache.cache_name(job, ada)

    assert name == gpu_cache.cache_name(replace(job, name="other", traits=Traits(series="other")), ada)
    assert name != gpu_cache.cache_name(job, eve)
    assert name != gpu_cache.cache_name(replace(job, submitter="guest@desk"), ada)
    assert name != gpu_cache.cache_name(replace(job, traits=Traits()), ada)


def test_caches_are_trimmed_to_their_limits_unless_they_are_in_use(tmp_path: Path) -> None:
    gigabytes = {"in-use": 3, "oldest": 3, "old": 3, "too-large": 5, "new": 3, "newest": 3}
    opened = {name: gpu_cache.open_cache(tmp_path, name) for name in gigabytes}
    for age, (name, (folder, lock)) in enumerate(opened.items()):
        with (folder / "kernel").open("wb") as sparse:
            sparse.truncate(gigabytes[name] << 30)
        (folder / "link").symlink_to(tmp_path)
        os.utime(folder.with_suffix(".lock"), (age, age))
        if name != "in-use":
            os.close(lock)

    gpu_cache.trim(tmp_path)

    os.close(opened["in-use"][1])
    assert {file.parent.name for file in tmp_path.glob("*/kernel")} == {"in-use", "old", "new", "newest"}


def test_the_sandbox_is_on_unless_the_setting_is_false() -> None:
    assert is_sandboxed("blender", {})
    assert is_sandboxed("command", {"sandbox": {"run": ["a template of that name"]}})
    assert offers_of("blender", Build("4.5", offers=("gpu",)), {"sandbox": False}) == ("gpu", "unsandboxed")
    with pytest.raises(BadConfig, match=r"engines\.blender\.sandbox.*true or false"):
        is_sandboxed("blender", {"sandbox": "never"})


def test_refusals_are_read_from_a_trace(tmp_path: Path) -> None:
    (tmp_path / "trace").write_text(
        '7  openat(AT_FDCWD, "/etc/missing", O_RDONLY) = -1 ENOENT (No such file or directory)\n'
        '7  openat(AT_FDCWD, "/dev/shm/cuda.1", O_RDWR|O_CREAT, 0600) = -1 EACCES (Permission denied)\n'
        "8  socket(AF_NETLINK, SOCK_RAW, NETLINK_KOBJECT_UEVENT) = -1 EPERM (Operation not permitted)\n"
        '8  connect(3, {sa_family=AF_UNIX, sun_path="/run/gpud"}, 110) = -1 ENOENT (No such file or directory)\n'
    )

    assert sandbox.refused(tmp_path / "trace") == (
        "write /dev/shm/cuda.1",
        "socket(AF_NETLINK, SOCK_RAW, NETLINK_KOBJECT_UEVENT)",
        "connect /run/gpud",
    )


@pytest.fixture
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A machine without strace whose card works only outside the sandbox. Returns its mesh.toml."""

    def ask(self: BlenderProber, questions: dict[str, object], **_: object) -> dict[str, Answer]:
        driver = {"draws": True, "software": self.sandboxed, "name": "llvmpipe" if self.sandboxed else "RTX"}
        values = {
            "version": {"version": "4.5.1", "cycle": "release", "hash": "a1", "processor": ""},
            "devices": {} if self.sandboxed else {"cuda": ["RTX"]},
            "graphics": driver,
        }
        return {one: Answer(values.get(one), log=("/dev/gpu: Permission denied",)) for one in questions}

    monkeypatch.setenv("MESH_HOME", str(tmp_path))
    monkeypatch.setattr(BlenderProber, "ask", ask)
    monkeypatch.setattr(builds, "_keys", lambda settings: {f"{tmp_path} {settings}": str(tmp_path)})
    monkeypatch.setattr(builds, "_KEPT", tmp_path / "blenders.json")
    monkeypatch.setattr(sandbox, "graphics_drivers", lambda: ("/dev/nvidia0",))
    monkeypatch.setattr(sandbox, "tracing", lambda _: ())
    return tmp_path / "mesh.toml"


@pytest.mark.usefixtures("machine")
def test_a_blocked_card_is_not_offered_and_both_commands_explain_why() -> None:
    tested, listed = (CliRunner().invoke(engines_command, words) for words in (["test"], []))

    assert tested.exit_code == 1
    rows = [" ".join(line.split()[2:]) for line in tested.stdout.splitlines() if line.startswith("blender  ")]
    assert rows == ["cpu - ok in 0 s", "eevee - ok in 0 s", "cuda RTX failed", "eevee RTX failed"]
    assert "cuda" not in listed.stdout
    for text in (tested.stdout, listed.stderr):
        assert "Blender 4.5.1: The card RTX (cuda) works only outside the sandbox" in text
        assert "Eevee on RTX works only outside the sandbox" in text
        assert "Refused: /dev/gpu: Permission denied." in text


def test_with_the_proposed_setting_the_card_is_offered(machine: Path) -> None:
    machine.write_text("[engines.blender]\nsandbox = false\n")

    tested, listed = (CliRunner().invoke(engines_command, words) for words in (["test"], []))

    assert tested.exit_code == 0
    assert "cuda eevee gpu unsandboxed" in listed.stdout
    assert "The sandbox is turned off for blender" in listed.stderr


@pytest.mark.usefixtures("machine")
def test_testing_a_version_that_is_not_installed_fails() -> None:
    tested = CliRunner().invoke(engines_command, ["test", "--build", "9.9"])

    assert tested.exit_code == 1
    assert "There is no Blender 9.9 to test" in tested.stdout


RYZEN, RADEON, ARC = ("hip", "Ryzen"), ("hip", "Radeon"), ("oneapi", "Arc")


@pytest.mark.parametrize(
    ("found", "chosen", "expected"),
    [
        ((RYZEN,), (), {"gpu": ("hip:0",), "hip": ("hip:0",)}),
        ((RYZEN, RADEON), (), {"gpu": ("hip:1",), "hip": ("hip:1",)}),
        ((RYZEN, RADEON), ("hip",), {"gpu": ("hip:1",), "hip": ("hip:1",)}),
        ((RYZEN, RADEON), ("hip:0", "hip:1"), {"gpu": ("hip:0", "hip:1"), "hip": ("hip:0", "hip:1")}),
        ((RYZEN, ARC), (), {"gpu": ("oneapi:0",), "oneapi": ("oneapi:0",)}),
        ((RYZEN, ARC), ("hip",), {"gpu": ("hip:0",), "hip": ("hip:0",)}),
    ],
)
def test_a_chip_in_the_processor_renders_beside_a_card_only_if_the_owner_asks(found, chosen, expected):
    assert offered_cards(found, ("Ryzen",), chosen) == expected


@pytest.fixture
def troubled(machine, monkeypatch):
    """HIP crashes, OptiX is too old, Intel's library is missing, and only GPU jobs can draw."""
    cards = {
        "cuda": {"cuda": ["RTX"]},
        "optix": {"unusable": [["optix", "RTX", "old driver"]]},
        "oneapi": {"unusable": [["oneapi", "Intel", "no adapter"]]},
    }
    values = {
        "version": {"version": "4.5.1", "cycle": "release", "hash": "a1", "processor": ""},
        "graphics": {"draws": True, "software": False, "name": "RTX"},
    }

    def answer(question, kinds=(), **_):
        if "hip" in kinds or question == "has_driver":
            return Answer(error="Blender was killed by SIGSEGV")
        return Answer(cards.get(kinds[0], {}) if kinds else values.get(question))

    monkeypatch.setattr(
        BlenderProber,
        "ask",
        lambda _, questions, **__: {one: answer(one, **questions[one]) for one in questions},
    )
    return machine


def test_each_driver_that_jobs_cannot_use_is_named_and_the_rest_is_offered(troubled):
    (build,) = builds.find({})
    crash, old, intel = builds.problems({})

    assert build.offers == ("gpu", "cuda", "eevee")
    assert BuildLocation.read(build.place) == BuildLocation(
        str(troubled.parent), ("cuda:0",), cpu_jobs_draw=False
    )
    assert "The hip driver fails" in crash and "SIGSEGV" in crash
    assert "RTX (optix) is too old" in old
    assert "`mesh engines install blender 4.5 --source blender.org`" in intel
    assert CliRunner().invoke(engines_command, ["test"]).exit_code == 1


def test_the_drivers_that_the_owner_has_turned_off_are_not_reported(troubled):
    troubled.write_text('[engines.blender]\ndevices = ["cuda"]\n')

    tested = CliRunner().invoke(engines_command, ["test"])

    assert tested.exit_code == 0 and "driver fails" not in tested.stdout
