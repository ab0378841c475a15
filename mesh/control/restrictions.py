"""Rules for jobs that the node submits for somebody other than its owner, such as a web visitor."""

from __future__ import annotations


def allows_scripts(options: object) -> bool:
    """Whether an engine's options let the scene run its own code. Every engine calls that option `allow_scripts`."""
    return bool(getattr(options, "allow_scripts", False))


def runs_template(engine: str) -> bool:
    """Whether jobs of this engine run a command template from mesh.toml."""
    return engine == "command"
