import pytest

from tests.problems import page_script


@pytest.fixture(scope="package", autouse=True)
def page_code():
    with page_script.started():
        yield
