"""Run on Windows: installs empty Blenders in the given folders, prints those that are found, and removes them again.

The folders are those of Program Files, another installer, the Microsoft Store and a Steam library.
"""

import sys
import winreg
from contextlib import ExitStack
from pathlib import Path

WINDOWS = r"Microsoft\Windows\CurrentVersion"
PACKAGES = rf"Software\Classes\Local Settings\Software\{WINDOWS}\AppModel\Repository\Packages"

folders = _, installed, store, steam = [Path(folder) for folder in sys.argv[1:]]
keys = {
    rf"Software\{WINDOWS}\Uninstall\{{1}}": {"DisplayName": "blender", "InstallLocation": installed},
    rf"{PACKAGES}\BlenderFoundation.Blender_4.5.0.0_x64": {"PackageRootFolder": store.parent},
    r"Software\Valve\Steam": {"SteamPath": "c:/apps/steam"},
}
with ExitStack() as stack:
    for folder in folders:
        folder.mkdir(parents=True)
        (folder / "blender.exe").touch()
        stack.callback((folder / "blender.exe").unlink)
    for path, values in keys.items():
        with winreg.CreateKey(winreg.HKEY_CURRENT_USER, path) as key:
            for name, value in values.items():
                winreg.SetValueEx(key, name, 0, winreg.REG_SZ, str(value))
    listing = Path("c:/apps/steam/steamapps/libraryfolders.vdf")
    listing.parent.mkdir(parents=True)
    listing.write_text(f'"1"\n{{\n\t"path"\t\t"{steam.parents[2]}"\n}}'.replace("\\", "\\\\"), "utf-8")

    from mesh.engines.blender.discovery import programs

    print(*programs(()), sep="\n")  # noqa: T201
