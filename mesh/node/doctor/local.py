"""The checks that need only this machine's settings and files. They may block, so a node runs them in a thread."""

from __future__ import annotations

import os
import shutil
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Any

from mesh.blocks.disk import FULL, probe_write_error
from mesh.config.consent import HOW_TO_AGREE, consent
from mesh.config.extension import runtime_name
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.engines.contract import Engine
from mesh.engines.registry import engines
from mesh.engines.sandbox.setting import unsandboxed_renderers
from mesh.engines.sandbox.trial import sandbox_error
from mesh.identity.folder import damage
from mesh.identity.identity import Identity
from mesh.identity.keys import has_root_key, was_exported
from mesh.media.codecs import codec_version
from mesh.model.alerts import SendResult
from mesh.model.doctor import CheckResult, failed, passed, warned
from mesh.model.ids import NodeId
from mesh.model.problems.kinds import certificates, machines, services, templates
from mesh.model.problems.kinds.machines import restart_words
from mesh.model.words import listed, size
from mesh.node.doctor.findings import result_of
from mesh.node.membership.local_member import saved_standing
from mesh.node.membership.renewal import certificate_problem
from mesh.node.rendering.installed import LIMIT_REMEDY, describe_left_out, limit_problem, withheld
from mesh.node.storage.disk_space import disk_spaces, nearest_existing
from mesh.system import commands, diagnostics, sandbox
from mesh.system import paths as system_paths
from mesh.system.real_paths import real_path
from mesh.wire.gossip import EngineBuild

_LONG_HOME = 70


def check_machine(
    paths: Paths,
    config: NodeConfig,
    identity: Identity | None,
    builds: Sequence[EngineBuild],
    now: datetime,
    folders: Sequence[Path] = (),
) -> list[CheckResult]:
    used = [*folders, *(Path(os.path.expanduser(watch.folder)) for watch in config.watch)]
    return [
        *(check_certificates(identity, now) if identity else ()),
        *(check_root_key(identity) if identity else ()),
        *check_disks(paths, config),
        *check_local_folders(paths, config),
        *check_path_length(paths),
        *(warned(*restriction) for restriction in diagnostics.restrictions(used)),
        check_sandbox(paths, config),
        *check_engines(paths, config, builds),
        *check_devices(config, builds),
    ]


def check_certificates(identity: Identity, now: datetime) -> Iterator[CheckResult]:
    ends = identity.certificate.not_valid_after_utc
    machine = machines.machine_subject(identity.node_id, identity.node_name)
    problem = certificate_problem(machine, ends, now, identity.role.value)
    if damaged := damage(identity):
        yield result_of(certificates.keys_damaged(machine, error=damaged.rstrip(".")))
    elif problem and (now > ends or not identity.is_pool_worker):
        yield result_of(problem)
    else:
        yield passed("certificates", f"The certificate is valid until {ends:%Y-%m-%d}, and renews itself.")


def check_root_key(identity: Identity) -> Iterator[CheckResult]:
    """Only an admin admits machines and renews certificates, and only the root key makes an admin."""
    if not has_root_key(identity.folder):
        return
    standing = saved_standing(identity)
    if was_exported(identity.folder):
        yield passed("root-key", "The root key is here, and has been exported.")
    elif set(standing.issuers.values()) - {identity.node_id}:
        yield passed("root-key", "The root key is here, and the mesh has another admin.")
    elif standing.admitted.keys() - standing.removed.keys() - {identity.node_id} or standing.open_pools():
        yield warned(
            "root-key",
            "This is the only admin, and no export of the root key is recorded. If its disk fails, no machine can "
            "join, and the others drop out as their certificates expire.",
            "Run `mesh root export FILE`, and keep the file on another disk. You can also add a second admin with "
            "`mesh grant NODE admin`.",
        )
    else:
        yield passed("root-key", "This is the only member. Export the root key once the mesh has more.")


def _write_error(folder: Path) -> str:
    """Return why the node could not write to `folder`, if so. Nothing is written outside that folder."""
    if not os.path.isdir(folder):
        parent = nearest_existing(folder)
        return "" if parent.is_dir() and os.access(parent, os.W_OK) else f"it cannot be created in {parent}"
    refusal = probe_write_error(folder)
    return "" if refusal is None else str(refusal.strerror)


def check_disks(paths: Paths, config: NodeConfig) -> Iterator[CheckResult]:
    for space in disk_spaces(paths, config):
        elsewhere = (
            f"stop the node, move {paths.blocks(config.cache)} to another disk, name its new place as `folder` under "
            f"[cache] in {paths.config_file}, and start the node again"
            if space.use == "cache" or not config.cache.folder
            else "move the data folder to another disk and set MESH_HOME to it"
        )
        if refusal := _write_error(space.folder):
            message = f"{space.folder} cannot be written: {refusal}."
            if refusal in map(os.strerror, FULL):
                remedy, kind = "Free some space on that disk", machines.disk_full.name
            else:
                remedy, kind = "Make that folder writable", machines.disk_unwritable.name
            yield replace(failed("disk", message, f"{remedy}, or {elsewhere}."), kind=kind)
        elif space.is_low:
            fix = f"Free {size(space.min_free - space.free)} on that disk, or {elsewhere}."
            yield replace(warned("disk", f"Only {space}.", fix), kind=machines.disk_low.name)
        else:
            yield passed("disk", f"{space}.")
    cache, former = paths.blocks(config.cache), paths.blocks(replace(config.cache, folder=""))
    if os.path.isdir(former) and real_path(former) != real_path(cache):
        yield warned(
            "disk",
            f"{former} has an earlier cache, which the node no longer reads.",
            f"If jobs have lost frames or scenes, stop the node and put that folder in the place of {cache}. Otherwise delete it.",
        )


def check_local_folders(paths: Paths, config: NodeConfig) -> Iterator[CheckResult]:
    unsafe = "is on a network file system, where its databases can be damaged"
    if diagnostics.is_on_network(nearest_existing(paths.home)):
        message = f"The data folder {paths.home} {unsafe}. All machines that share it have one identity."
        fix = "Set MESH_HOME to a folder on a local disk on each machine, and join each with `mesh join --code`."
        yield warned("disk", message, fix)
    cache = paths.blocks(config.cache)
    if config.cache.folder and diagnostics.is_on_network(nearest_existing(cache)):
        fix = f"Set `folder` under [cache] in {paths.config_file} to a folder on a local disk, and {restart_words(config.name)}."
        yield warned("disk", f"The cache {cache} {unsafe}.", fix)


def check_path_length(paths: Paths) -> Iterator[CheckResult]:
    if system_paths.MAX_PROGRAM_PATH and len(str(paths.home)) > _LONG_HOME:
        message = (
            f"Blender opens paths of up to {system_paths.MAX_PROGRAM_PATH} characters, "
            f"and the data folder takes {len(str(paths.home))} of them."
        )
        yield warned(
            "disk", message, "Stop the node, move the data folder to a short path, and set MESH_HOME to it."
        )
    if limit := system_paths.max_length():
        message = (
            f"Paths are limited to {limit} characters, so scenes with deep folders cannot be rendered here."
        )
        fix = (
            f"Run `{system_paths.ALLOW_LONG_PATHS}`, and restart the node. "
            "Blender ignores that setting, so for its scenes move the data folder to a shorter path, and set MESH_HOME to it."
        )
        yield warned("disk", message, fix)


def disabled_engines(paths: Paths, config: NodeConfig) -> tuple[str, ...]:
    return withheld(unconfined=bool(consent(paths, config)), settings=config.engines)


def check_sandbox(paths: Paths, config: NodeConfig) -> CheckResult:
    confined = sandbox.confinement()
    message, upgrade = f"Renderers are {confined}.", commands.SANDBOX_ADVICE
    exposed = "A scene's scripts have all rights of the node's user."
    if not config.slots:
        return passed("sandbox", "This machine opens no other machines' scenes.")
    if disabled := disabled_engines(paths, config):
        return failed(
            "sandbox",
            f"{message} That disables {listed(disabled)}.",
            f"{upgrade} {HOW_TO_AGREE} instead, or add `unconfined = true` at the top of "
            f"{paths.config_file} and {restart_words(config.name)}.",
        )
    if not confined.whole:
        return warned("sandbox", f"{message} {exposed}", upgrade)
    if turned_off := unsandboxed_renderers(config.engines):
        fix = f"Unless a graphics card needs it, remove `sandbox = false` from {paths.config_file} and {restart_words(config.name)}."
        return warned("sandbox", f"The sandbox is turned off for {listed(turned_off)}. {exposed}", fix)
    return passed("sandbox", message)


def unusable_engines(
    config: NodeConfig, builds: Sequence[EngineBuild], disabled: Collection[str]
) -> Iterator[Engine[Any]]:
    """Yield the engines that are configured and have no build, unless their templates explain that."""
    found = {build.name for build in builds} | set(disabled)
    for engine in engines():
        table = config.engines.get(engine.name)
        if table and engine.name not in found and not engine.unusable_templates(table):
            yield engine


def check_engines(paths: Paths, config: NodeConfig, builds: Sequence[EngineBuild]) -> Iterator[CheckResult]:
    if not config.slots:
        yield passed(
            "engines",
            "This machine is set not to render. To change that, run `mesh leave` and `mesh join --render` on it.",
        )
        return
    for engine in unusable_engines(config, builds, disabled_engines(paths, config)):
        message = f"[engines.{engine.name}] is set, but no working {engine.name} renderer was found."
        fix = f"Correct the programs in that table of {paths.config_file} and {restart_words(config.name)}. {engine.how_to_install('')}"
        yield replace(warned("engines", message, fix.strip()), kind=machines.engine_unusable.name)
    machine = machines.machine_subject(NodeId(b""), config.name)
    for engine in engines():
        for name, program in engine.unusable_templates(config.engines.get(engine.name, {})).items():
            if program:
                result = result_of(templates.program_missing(machine, template=name, program=program))
                yield replace(result, message=result.message + _where_sought(paths, config, engine, name))
    if left_out := limit_problem(config.engines)[0]:
        yield warned("engines", describe_left_out(left_out), LIMIT_REMEDY)
    names = [one.build if one.build.startswith(one.name) else f"{one.name} {one.build}" for one in builds]
    limits = ""
    if runtime_name():
        movies = "" if codec_version() else " and encodes no movies until you download the encoder"
        limits = f" It runs from the Blender extension, which renders no glTF scenes{movies}."
    yield passed("engines", f"It has {listed(names) or 'no renderer'}.{limits}")


def _where_sought(paths: Paths, config: NodeConfig, engine: Engine[Any], template: str) -> str:
    """The problem names only the program's file, because every view shows it."""
    table = config.engines.get(engine.name, {}).get(template)
    if not isinstance(table, dict) or not (run := table.get("run")):
        return ""
    return f" {paths.config_file} names it as {run[0]}."


def check_devices(config: NodeConfig, builds: Sequence[EngineBuild]) -> Iterator[CheckResult]:
    if not config.slots:
        return
    problems = [
        (engine, text)
        for engine in engines()
        for text in engine.problems(config.engines.get(engine.name, {}))
    ]
    for engine, problem in problems:
        message, _, advice = problem.partition(". ")
        advice = advice and f"{advice.rstrip('.')}."
        check = f"Once that is corrected, run `mesh engines test` and {restart_words(config.name)}."
        is_template = bool(engine.unusable_templates(config.engines.get(engine.name, {})))
        result = warned("devices", f"{message.rstrip('.')}.", f"{advice} {check}".strip())
        yield replace(result, kind=templates.refused.name if is_template else "")
    if not problems:
        with_gpu = [f"{one.name} {one.build}" for one in builds if "gpu" in one.offers]
        offered = f"{listed(with_gpu)} can use a GPU" if with_gpu else "No renderer uses a GPU"
        yield passed("devices", f"{offered}. `mesh engines test` renders on each device.")


def check_rendering(paths: Paths, config: NodeConfig, seconds: float) -> Iterator[CheckResult]:
    """Enter the sandbox and render a tiny frame, to find causes that no other check knows. A frame gets `seconds`."""
    if not config.slots:
        return
    if sandbox.confinement().whole and (error := sandbox_error(paths)):
        fix = (
            "Update the system, or allow the refused call in the container's or the service's profile. "
            "Otherwise report a bug, with the output of `mesh engines test`."
        )
        yield failed("sandbox", f"Renderers cannot enter their sandbox: {error.rstrip('.')}.", fix)
        return
    disabled = disabled_engines(paths, config)
    for engine in (one for one in engines() if one.name not in disabled):
        if result := engine.test_quickly(config.engines.get(engine.name, {}), seconds):
            tested = f"{result.engine} {result.build}"
            if result.ok:
                yield passed("engines", f"It has rendered a test frame with {tested}.")
            else:
                message = f"A test frame with {tested} fails. {result.error.rstrip('.')}."
                yield failed("engines", message, "Run `mesh engines test` for the renderer's log.")


def check_notify(paths: Paths, config: NodeConfig, results: Sequence[SendResult]) -> Iterator[CheckResult]:
    """`results` has the outcome of validating, or of last using, each destination."""
    command = config.notify.command
    errors = {result.destination: result.error for result in results if result.error}
    if isinstance(command, tuple) and command and shutil.which(command[0]) is None:
        errors["the command"] = "its program was not found"
    for destination, error in errors.items():
        fix = f"Correct it under [notify] in {paths.config_file}, {restart_words(config.name)}, and run `mesh notify test`."
        result = failed("notify", f"Notifications to {destination} fail: {error}.", fix)
        yield replace(result, kind=services.notifications_failing.name)
    if results and not errors:
        yield passed("notify", f"Notifications go to {listed(result.destination for result in results)}.")
