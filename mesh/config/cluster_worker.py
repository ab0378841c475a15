"""Derives a cluster worker's settings from a mesh.toml that it shares with other workers and with an ordinary node."""

from __future__ import annotations

import secrets
import socket
from collections.abc import Mapping
from dataclasses import replace

from mesh.config.cloud import CloudConfig
from mesh.config.machine import MachineConfig
from mesh.config.monitoring import MetricsConfig, NotifyConfig
from mesh.config.names import MAX_NAME_BYTES
from mesh.config.settings import ANY_ADDRESS, NodeConfig
from mesh.config.web import WebConfig
from mesh.model.bounds import cut_to_bytes

_DEFAULT_FLAGS: Mapping[str, object] = {
    "name": "",
    "threads": 0,
    "slots": 1,
    "exclusive": False,
    "headless": True,
    "site.relay": "auto",
    "listen.port": 0,
    "listen.advertise": "",
    "cache.folder": "",
    "control.port": 0,
}
"""In the file, these describe the ordinary node."""
_CARD_VARIABLES = ("CUDA_VISIBLE_DEVICES", "HIP_VISIBLE_DEVICES")
_CARD_GRANTS = (*_CARD_VARIABLES, "ROCR_VISIBLE_DEVICES", "SLURM_JOB_GPUS", "SLURM_STEP_GPUS")


def worker_flags(flags: Mapping[str, object]) -> dict[str, object]:
    """Return the flags for `load_config`: those that were given, and a worker's defaults for the others."""
    return {**_DEFAULT_FLAGS, **{name: value for name, value in flags.items() if value is not None}}


def worker_config(config: NodeConfig, flags: Mapping[str, object]) -> NodeConfig:
    """Give the worker a unique name, and remove the ports and duties of the ordinary node."""
    suffix = f"-{secrets.token_hex(3)}"
    keeps_host = flags.get("listen.host") or _is_local(config.listen.host)
    return replace(
        config,
        name=cut_to_bytes(config.name, MAX_NAME_BYTES - len(suffix)) + suffix,
        keep_awake=False,
        listen=config.listen if keeps_host else replace(config.listen, host=ANY_ADDRESS),
        site=replace(config.site, cloud=CloudConfig(temporary=True)),
        machine=MachineConfig(remote_control=config.machine.remote_control),
        notify=NotifyConfig(),
        metrics=MetricsConfig(),
        web=WebConfig(),
        watch=(),
    )


def name_prefix(name: str) -> str:
    """Return a worker's name without its unique suffix."""
    return name.rpartition("-")[0]


def hidden_cards(environ: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that hide all cards if Slurm has allotted none. It sets them only for jobs with cards."""
    has_none = "SLURM_JOB_ID" in environ and not any(name in environ for name in _CARD_GRANTS)
    return dict.fromkeys(_CARD_VARIABLES, "-1") if has_none else {}


def _is_local(host: str) -> bool:
    try:
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
            probe.bind(("" if host == ANY_ADDRESS else host, 0))
    except OSError:
        return False
    return True
