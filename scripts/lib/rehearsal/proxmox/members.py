"""Keeps the tree in sync across the cluster (dcdb.c, dfsm.c, pve-cluster 9.1.6). A returning member gets the newest tree, then all apply every change."""
import errno
import json
import threading
import uuid
from base64 import b64decode, b64encode

from group import Group, Quorum

PART = 256 * 1024


class Members:
    def __init__(self, tree, name, address, changed):
        """`changed` receives the changed path and whether this node changed it. The path is None after the whole tree was replaced."""
        self.tree, self.name, self.address, self.changed = tree, name, address, changed
        self.guard = threading.RLock()
        self.members, self.states, self.parts, self.queue = [], {}, [], []
        self.is_synced = False
        self.waiting = {}
        # Maps every node that was ever a member to its address.
        self.addresses = {name: address}
        self.quorum = Quorum()
        self.group = Group('pve_dcdb_v1', self.delivered, self.regrouped)

    def is_quorate(self):
        return self.group.handle is not None and self.quorum.is_there()

    def online(self):
        return {nodeid for nodeid, _ in self.members}

    def change(self, change):
        """Applies a change on all members and returns 0 or an errno. A call that starts as quorum is lost returns once corosync has settled."""
        if not self.is_quorate():
            return errno.EACCES
        number = uuid.uuid4().hex
        answer = {'there': threading.Event(), 'error': errno.EACCES}
        self.waiting[number] = answer
        if self.send({'kind': 'change', 'number': number, 'change': change}):
            answer['there'].wait()
        elif not self.is_quorate():
            answer['error'] = errno.EPERM
        del self.waiting[number]
        return answer['error']

    def send(self, message):
        return self.group.send(json.dumps(message).encode())

    def send_apart(self, messages):
        """Sends from another thread, because a corosync callback must not block."""
        threading.Thread(target=lambda: [self.send(message) for message in messages], daemon=True).start()

    def regrouped(self, members):
        with self.guard:
            self.members, self.states, self.parts = members, {}, []
            self.is_synced = False
            if not members:
                self.queue = []
                for answer in self.waiting.values():
                    answer['there'].set()
                return
            version, digest = self.tree.state()
        self.send_apart([{'kind': 'state', 'for': members, 'version': version, 'digest': digest, 'name': self.name, 'address': self.address}])

    def delivered(self, sender, raw):
        message = json.loads(raw)
        with self.guard:
            if message['kind'] == 'change':
                if self.is_synced:
                    self.carry_out(message)
                else:
                    self.queue.append(message)
            elif [tuple(member) for member in message['for']] == self.members:
                getattr(self, 'on_' + message['kind'])(sender, message)

    def on_state(self, sender, message):
        self.states[sender] = message
        self.addresses[message['name']] = message['address']
        if len(self.states) < len(self.members):
            return
        if len({state['digest'] for state in self.states.values()}) == 1:
            self.synced()
            return
        # The newest tree wins. On a tie, the lowest node ID wins.
        (nodeid, _), _ = leader = max(self.states.items(), key=lambda item: (item[1]['version'], -item[0][0]))
        if self.name == leader[1]['name']:
            packed = b64encode(self.tree.packed()).decode()
            parts = [packed[at : at + PART] for at in range(0, len(packed), PART)]
            self.send_apart([{'kind': 'part', 'for': self.members, 'text': part, 'left': len(parts) - at - 1} for at, part in enumerate(parts)])

    def on_part(self, _sender, message):
        self.parts.append(message['text'])
        if message['left'] == 0:
            self.tree.unpack(b64decode(''.join(self.parts)))
            self.synced()

    def synced(self):
        self.is_synced = True
        self.changed(None, False)
        queue, self.queue = self.queue, []
        for message in queue:
            self.carry_out(message)

    def carry_out(self, message):
        change = message['change']
        error = self.tree.apply(change) if self.is_quorate() else errno.EPERM
        answer = self.waiting.get(message['number'])
        if error == 0:
            self.changed(change.get('to', change['path']), answer is not None)
        if answer is not None:
            answer['error'] = error
            answer['there'].set()
