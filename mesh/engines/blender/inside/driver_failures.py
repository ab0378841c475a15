"""Finds the drivers that may fail in only some frames. Blender disables a driver once it has failed."""

from __future__ import annotations

import ast
import re
from typing import Any

_CAMERA_PATH = re.compile(r"(.*\.)?camera\b")
_PARTIAL_FUNCTIONS = ("sqrt", "log", "asin", "acos")


def reads_camera(driver: Any) -> bool:
    """Such a driver fails after a cut to a camera that lacks the property."""
    if is_python(driver) and "camera" in driver.expression:
        return True
    targets = (target for variable in driver.variables for target in variable.targets)
    return any(_CAMERA_PATH.match(target.data_path) for target in targets)


def is_python(driver: Any) -> bool:
    return driver.type == "SCRIPTED" and not driver.is_simple_expression


def may_fail(driver: Any) -> bool:
    """Whether its expression may be undefined for some values, as a division by a variable is. Python can call anything."""
    if is_python(driver):
        return True
    try:
        parts = ast.walk(ast.parse(driver.expression.strip() if driver.type == "SCRIPTED" else ""))
    except (SyntaxError, ValueError):  # it fails in every frame
        return False
    return any(_varies(operand) for part in parts for operand in _restricted_operands(part))


def _restricted_operands(part: ast.AST) -> list[ast.expr]:
    """Return the operands of an operation that does not accept every number."""
    match part:
        case ast.BinOp(op=ast.Div() | ast.FloorDiv() | ast.Mod()):
            return [part.right]
        case ast.Call(ast.Name("fmod")):
            return part.args[1:]
        case ast.Call(ast.Name("smoothstep")):  # it divides by the distance between its edges
            return part.args[:2]
        case ast.BinOp(op=ast.Pow(), left=base, right=exponent) | ast.Call(ast.Name("pow"), [base, exponent]):
            is_whole = isinstance(exponent, ast.Constant) and isinstance(exponent.value, int)
            return [] if is_whole else [base]
        case ast.Call(ast.Name(function)) if function in _PARTIAL_FUNCTIONS:
            return part.args
    return []


def _varies(operand: ast.expr) -> bool:
    """An operation on constants fails in every frame, or in none."""
    return any(isinstance(part, ast.Name) and part.id != "pi" for part in ast.walk(operand))
