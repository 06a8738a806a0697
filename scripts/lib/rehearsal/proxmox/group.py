"""Bindings for corosync's process groups and quorum (libcpg, libquorum 3.1). All members receive messages in the same order."""
import ctypes
import threading
import time

OK, TRY_AGAIN = 1, 6
BLOCKING = 3
AGREED = 2
# Seconds between attempts to connect to corosync (loop.c, pve-cluster 9.1.6). The first usually fails, because pmxcfs starts before corosync.
AGAIN = 6


class Name(ctypes.Structure):
    _fields_ = [('length', ctypes.c_uint32), ('value', ctypes.c_char * 128)]


class Address(ctypes.Structure):
    _fields_ = [('nodeid', ctypes.c_uint32), ('pid', ctypes.c_uint32), ('reason', ctypes.c_uint32)]


class Vector(ctypes.Structure):
    _fields_ = [('base', ctypes.c_char_p), ('length', ctypes.c_size_t)]


Deliver = ctypes.CFUNCTYPE(
    None, ctypes.c_uint64, ctypes.POINTER(Name), ctypes.c_uint32, ctypes.c_uint32, ctypes.c_void_p, ctypes.c_size_t
)
Change = ctypes.CFUNCTYPE(
    None,
    ctypes.c_uint64,
    ctypes.POINTER(Name),
    *(ctypes.POINTER(Address), ctypes.c_size_t) * 3,
)


class Callbacks(ctypes.Structure):
    _fields_ = [('deliver', Deliver), ('change', Change)]


class Group:
    """Joins a group once corosync is running, and rejoins after every corosync outage."""

    def __init__(self, name, delivered, changed):
        """`delivered` receives a sender and its bytes. `changed` receives the sorted (nodeid, pid) members, or none if corosync is down."""
        self.cpg = ctypes.CDLL('libcpg.so.4')
        self.name = Name(len(name), name.encode())
        self.delivered, self.changed = delivered, changed
        self.handle = None
        self.was_in = False
        self.sending = threading.Lock()
        self.callbacks = Callbacks(Deliver(self.on_message), Change(self.on_change))
        threading.Thread(target=self.stay, daemon=True).start()

    def stay(self):
        while True:
            handle, tried = ctypes.c_uint64(), time.monotonic()
            if self.cpg.cpg_initialize(ctypes.byref(handle), ctypes.byref(self.callbacks)) == OK:
                self.handle, self.was_in = handle, True
                while (result := self.cpg.cpg_join(handle, ctypes.byref(self.name))) == TRY_AGAIN:
                    time.sleep(0.1)
                if result == OK:
                    self.cpg.cpg_dispatch(handle, BLOCKING)
                self.handle = None
                self.cpg.cpg_finalize(handle)
                self.changed([])
            time.sleep(max(0.2, tried + AGAIN - time.monotonic()))

    def on_message(self, _handle, _name, nodeid, pid, message, length):
        self.delivered((nodeid, pid), ctypes.string_at(message, length))

    def on_change(self, _handle, _name, members, count, *_rest):
        self.changed(sorted((members[at].nodeid, members[at].pid) for at in range(count)))

    def send(self, message):
        """Returns whether corosync accepted the message. Retries for 10 s, because corosync accepts nothing while it forms a membership."""
        vector = Vector(message, len(message))
        for _ in range(100):
            handle = self.handle
            if handle is None:
                return False
            with self.sending:
                result = self.cpg.cpg_mcast_joined(handle, AGREED, ctypes.byref(vector), 1)
            if result != TRY_AGAIN:
                return result == OK
            time.sleep(0.1)
        return False


class Quorum:
    """Queries corosync for whether this node is quorate."""

    def __init__(self):
        self.quorum = ctypes.CDLL('libquorum.so.5')
        self.guard = threading.Lock()
        self.handle = None

    def is_there(self):
        with self.guard:
            # A restarted corosync needs a new connection.
            for _ in range(2):
                if self.handle is None and not self.connect():
                    return False
                quorate = ctypes.c_int()
                if self.quorum.quorum_getquorate(self.handle, ctypes.byref(quorate)) == OK:
                    return quorate.value == 1
                self.quorum.quorum_finalize(self.handle)
                self.handle = None
            return False

    def connect(self):
        handle, kind = ctypes.c_uint64(), ctypes.c_uint32()
        if self.quorum.quorum_initialize(ctypes.byref(handle), None, ctypes.byref(kind)) != OK:
            return False
        self.handle = handle
        return True
