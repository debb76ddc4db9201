"""Client of the driftlock lock manager: see README.md, and docs/protocol.md for what it speaks."""

from .client import Client, Lock, Locks, Residuals
from .errors import Busy, Deadlock, DriftlockError, LockLost, NodeSilent, Refused, WaitTimeout, WrongArgument
from .names import name_beside
from .reports import report_progress, report_usage
from .state import Claimant, LockInUse, LockState
from .wire import Mode, Status

__all__ = ["Busy", "Claimant", "Client", "Deadlock", "DriftlockError", "Lock", "LockInUse", "LockLost", "LockState",
           "Locks", "Mode", "NodeSilent", "Refused", "Residuals", "Status", "WaitTimeout", "WrongArgument",
           "name_beside", "report_progress", "report_usage"]
