"""What remains of the output of a `[delivery]` command."""

import sys
from unittest.mock import Mock, patch

import pytest
import trio

from mesh.config.delivery import DeliveryConfig
from mesh.services.delivery import hook


@pytest.mark.parametrize("status", [0, 3])
def test_the_output_of_a_failed_command_goes_to_the_log_and_not_into_the_reason(status, caplog):
    script = f"import sys; print('bad token s3cret', file=sys.stderr); sys.exit({status})"
    config, record = DeliveryConfig(command=(sys.executable, "-Sc", script)), Mock(job=bytes(32))
    record.place.folder = "out"
    with patch.object(hook, "_input", return_value=b""):
        reason = trio.run(hook.run_hook, config, record, "shot")
    assert reason == ("it ended with exit status 3" if status else "")
    assert ("bad token s3cret" in caplog.text) == bool(status)
