"""`python -m tests.support.future_release ...`: the `mesh` command of an imagined later release.

As its modules are imported, every extensible record gains a field and every open enum gains a value, declared the way
docs/design/formats.md prescribes. The node then uses them:

- Every edit and statement that it signs has the new field, and so has the policy of a job with a category.
- A job in the category `later` has it in its manifest, picture, traits and tolerance too. It also has the new frame order,
  and so needs the new feature. No renderer of the future exists, so such a job can be scheduled but not rendered.
- Pausing a job also writes the new register, and `mesh rotate-key` is recorded under the new kind of statement.
"""

from __future__ import annotations

import ast
import sys
from dataclasses import replace
from importlib.machinery import PathFinder, SourceFileLoader

RELEASE = "9.0.0"
NOTE = "from the future"
_IMPORTS = "from mesh.model.extensible import added\nfrom mesh.model.features import Feature"
_ADDITIONS = {
    "Extensible": 'note: str = added("")',
    "OpenEnum": 'LATER = "later", Feature.LATER',
}


class _Loader(SourceFileLoader):
    def get_code(self, fullname):
        source = self.get_source(fullname)
        if fullname == "mesh.model.features":
            return self._extend(source, lambda cls: "LATER = 1 << 60" if cls.name == "Feature" else "")
        if any(f"({base}):" in source for base in _ADDITIONS):
            return self._extend(source, _addition, _IMPORTS)
        return super().get_code(fullname)

    def _extend(self, source, addition, imports=""):
        module = ast.parse(source)
        for cls in module.body:
            if isinstance(cls, ast.ClassDef):
                cls.body += ast.parse(addition(cls)).body
        module.body[2:2] = ast.parse(imports).body  # after the docstring and the `__future__` import
        return compile(module, self.path, "exec")


def _addition(cls):
    return "\n".join(_ADDITIONS.get(ast.unparse(base), "") for base in cls.bases)


class _Finder(PathFinder):
    @classmethod
    def find_spec(cls, fullname, path=None, target=None):
        spec = super().find_spec(fullname, path, target) if fullname.startswith("mesh.") else None
        if spec is not None:
            spec.loader = _Loader(fullname, spec.origin)
        return spec


def _wrap(owner, name, change):
    """Passes the results of a function through `change`."""
    original = getattr(owner, name)
    setattr(owner, name, lambda *args, **kwargs: change(original(*args, **kwargs)))


def _noted(record, **changes):
    return replace(record, note=NOTE, **changes)


def _use_additions():
    from mesh.model.policy import FrameOrder
    from mesh.model.tolerance import Tolerance
    from mesh.node.membership import statements
    from mesh.sched.ledger.edits import Edits
    from mesh.sched.sync.dissemination import Dissemination
    from mesh.services.jobs import opening
    from mesh.wire.jobs import EditName
    from mesh.wire.roster import Deed

    open_job, write = opening.JobOpener.open, Dissemination.write_edit

    def policy(plain):
        order = FrameOrder.LATER if plain.category == "later" else plain.order
        return _noted(plain, order=order) if plain.category else plain

    def open_with_notes(self, request, submitted_ms):
        if request.terms.category == "later":
            traits = _noted(request.traits, tolerance=_noted(Tolerance()))
            request = replace(request, picture=_noted(request.picture), traits=traits)
        return open_job(self, request, submitted_ms)

    def write_more(self, job, name, *args, **kwargs):
        write(self, job, name, *args, **kwargs)
        if name is EditName.PAUSED:
            write(self, job, EditName.LATER)

    def statement(plain):
        return _noted(plain, deed=Deed.LATER if plain.deed is Deed.ROTATED else plain.deed)

    opening.JobOpener.open, Dissemination.write_edit = open_with_notes, write_more
    _wrap(opening.JobOpener, "check", policy)
    _wrap(opening, "Manifest", lambda plain: _noted(plain) if plain.picture.note else plain)
    _wrap(Edits, "draft", _noted)
    _wrap(statements, "_statement", statement)


if __name__ == "__main__":
    sys.meta_path.insert(0, _Finder)
    import mesh

    mesh.__version__ = RELEASE
    _use_additions()
    from mesh.cli import main

    main()
