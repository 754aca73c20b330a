"""Runs a command for which netfilter sockets fail, as on a kernel without them."""
import ctypes, errno, os, socket, struct, sys

SYS_SOCKET, COMMAND = int(sys.argv[1]), sys.argv[2:]
NETLINK_NETFILTER, PR_SET_SECCOMP, SECCOMP_MODE_FILTER = 12, 22, 2
LOAD, SKIP_UNLESS_EQUAL, RETURN, FAIL, ALLOW = 0x20, 0x15, 0x06, 0x50000, 0x7FFF0000

# The offsets are those of the call's number and of its first and third argument.
code = [
    (LOAD, 0, 0, 0), (SKIP_UNLESS_EQUAL, 0, 5, SYS_SOCKET),
    (LOAD, 0, 0, 16), (SKIP_UNLESS_EQUAL, 0, 3, socket.AF_NETLINK),
    (LOAD, 0, 0, 32), (SKIP_UNLESS_EQUAL, 0, 1, NETLINK_NETFILTER),
    (RETURN, 0, 0, FAIL | errno.EPROTONOSUPPORT),
    (RETURN, 0, 0, ALLOW),
]
packed = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in code))
program = struct.pack("HP", len(code), ctypes.addressof(packed))
assert ctypes.CDLL(None).prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program) == 0
os.execv(COMMAND[0], COMMAND)
