"""The invite page offers the Blender extension."""

from __future__ import annotations

import shutil
import tomllib
import zipfile

from playwright.sync_api import expect

from mesh.bundling.platforms import AddonPlatform
from mesh.config.extension import builds_folder
from tests.support.real_nodes import PATIENCE
from tests.support.web_pages import check_accessibility
from tools.wheelhouse import prepare_extension

A_MAC = "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15 Version/18.0 Safari/605.1.15"


def test_an_admin_prepares_and_downloads_the_extension_for_their_system(farm, pages):
    shutil.copytree(prepare_extension(), builds_folder(farm.nodes["desk"].paths.home) / "wheels")
    page = pages.open(farm.link(), "/invite", user_agent=A_MAC)
    expect(page.get_by_label("System")).to_have_value("macos")

    page.get_by_role("button", name="Prepare the download").click()

    link = page.get_by_role("link", name="Download")
    expect(link).to_be_visible(timeout=PATIENCE * 1000)
    check_accessibility(page)
    with page.expect_download() as started:
        link.click()
    assert started.value.suggested_filename == AddonPlatform.MACOS.file_name
    with zipfile.ZipFile(started.value.path()) as archive:
        assert tomllib.loads(archive.read("blender_manifest.toml").decode())["platforms"] == ["macos-arm64"]
    assert b"".join(farm.client.download_extension(AddonPlatform.MACOS)) == started.value.path().read_bytes()
    page.get_by_label("System").select_option("windows")
    expect(page.get_by_role("button", name="Prepare the download")).to_be_enabled()
