"""Two clients that each hold one lock and wait for the other's. usage: crossed_clients.py SERVER KEY_FILE"""

import pathlib
import signal
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tools/python"))
import driftlock  # noqa: E402

NAMES = "left", "right"
clients = [driftlock.Client(sys.argv[1], key_file=sys.argv[2]) for _ in NAMES]
held = [client.lock(name) for client, name in zip(clients, NAMES)]
for client, name in zip(clients, reversed(NAMES)):
    threading.Thread(target=client.lock, args=[name], kwargs={"wait": 60}).start()
print("crossed", flush=True)
signal.pause()  # SIGTERM ends the process without a release
