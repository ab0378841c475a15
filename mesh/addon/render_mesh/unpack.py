# SPDX-License-Identifier: GPL-3.0-or-later
"""Creates a runtime: `python -I unpack.py EXTENSION RUNTIME [LIBRARY_FOLDER...]`. See `runtime.py`.

Blender's Python runs this as a process of its own. It therefore finds Blender's NumPy, and never that of another add-on.
"""

import glob
import importlib.util
import json
import os
import shutil
import sys
import sysconfig
import venv
import zipfile


def unpack(extension, runtime, *library_folders):
    numpy = importlib.util.find_spec("numpy")
    if numpy is None:
        sys.exit("this Blender's Python has no NumPy")
    venv.create(runtime, symlinks=os.name != "nt")
    packages = sysconfig.get_path("purelib", "venv", {"base": runtime})
    wheels = os.path.join(extension, "wheels")
    for name in os.listdir(wheels):
        with zipfile.ZipFile(os.path.join(wheels, name)) as wheel:
            wheel.extractall(packages)

    # NumPy is copied, because the folder that it is in also has Blender's versions of libraries that the node brings.
    source = os.path.dirname(numpy.origin)
    for folder in (source, *glob.glob(f"{glob.escape(source)}[.-]*/")):
        target = os.path.join(packages, os.path.basename(os.path.normpath(folder)))
        shutil.copytree(folder, target, ignore=shutil.ignore_patterns("tests"), copy_function=shutil.copyfile)
    with open(os.path.join(packages, "blender.pth"), "w", encoding="ascii") as file:
        for folder in library_folders:
            file.write(f"import os; os.path.isdir({folder!a}) and os.add_dll_directory({folder!a})\n")
        # This comes last, because the C++ runtime itself needs libraries from those folders.
        if os.path.isdir(os.path.join(extension, "crt")):
            own = shutil.copytree(os.path.join(extension, "crt"), os.path.join(runtime, "crt"))
            folders = [os.path.abspath(own), *library_folders]
            file.write(f"import mesh.system.windows.cpp_runtime as crt; crt.load_newest(*{folders!a})\n")

    # See `mesh.config.extension.added_libraries`. Python ignores a folder that does not exist when it starts.
    added = os.path.join(os.path.dirname(os.path.dirname(runtime)), "engines", "site-packages")
    os.makedirs(added, exist_ok=True)
    with open(os.path.join(packages, "added.pth"), "w", encoding="ascii") as file:
        file.write(f"{os.path.relpath(added, packages)}\n")

    with open(os.path.join(extension, "bundle.json"), encoding="utf-8") as file:
        about = {**json.load(file), "python": os.path.realpath(sys._base_executable)}
    marker = os.path.join(runtime, "runtime.json")
    with open(f"{marker}.unfinished", "w", encoding="utf-8") as file:
        json.dump(about, file)
    os.replace(f"{marker}.unfinished", marker)


if __name__ == "__main__":
    try:
        unpack(*sys.argv[1:])
    except (OSError, zipfile.BadZipFile) as error:
        sys.exit(str(error))
