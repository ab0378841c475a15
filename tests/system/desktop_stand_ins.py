"""Stand-ins for the D-Bus services of GNOME and logind, on a bus of the test's own."""

import subprocess
import threading
from contextlib import contextmanager, suppress

from jeepney import HeaderFields, MessageType, message_bus, new_method_return
from jeepney.io.blocking import open_dbus_connection

_CONFIG = """<busconfig><listen>unix:path={socket}</listen><auth>EXTERNAL</auth>
<policy context="default"><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>"""


@contextmanager
def bus(folder, names, answers):
    """Yield the address of a bus on which `names` exist. `answers` maps a method or property to its signature and value."""
    config = folder / "bus.conf"
    config.write_text(_CONFIG.format(socket=folder / "bus"))
    command = ["dbus-daemon", f"--config-file={config}", "--nofork", "--print-address"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as daemon:
        try:
            address = daemon.stdout.readline().strip()
            connection = open_dbus_connection(address)
            for name in names:
                connection.send_and_get_reply(message_bus.RequestName(name))
            threading.Thread(target=_serve, args=(connection, answers), daemon=True).start()
            yield address
        finally:
            daemon.terminate()


def _serve(connection, answers):
    with connection, suppress(OSError):
        while call := connection.receive():
            if call.header.message_type is MessageType.method_call:
                method = call.header.fields[HeaderFields.member]
                signature, value = ("v", answers[call.body[1]]) if method == "Get" else answers[method]
                connection.send(new_method_return(call, signature, (value,)))
