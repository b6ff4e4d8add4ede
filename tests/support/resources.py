"""Tracks the nodes, terminals, mounts and ports that are open.

Under pytest, each is closed at the end of the test or fixture that created it. Otherwise it is closed when the program exits.
"""
import atexit
import contextlib

OPEN = []


def register(resource):
    """Tracks an object that has a close() method, and returns it."""
    OPEN.append(resource)
    return resource


def on_close(function):
    """Calls the function when a resource that is registered now would be closed."""
    register(contextlib.ExitStack()).callback(function)


def unregister(resource):
    if resource in OPEN:
        OPEN.remove(resource)


def close(resource):
    """Closes a resource if it is still tracked."""
    if resource in OPEN:
        OPEN.remove(resource)
        resource.close()


def close_all(resources=OPEN):
    """Closes the resources from the newest to the oldest, even if some raise an exception."""
    with contextlib.ExitStack() as stack:
        for resource in resources:
            stack.callback(close, resource)


@contextlib.contextmanager
def scope():
    """Closes the resources that a block opens, for a loop that starts many nodes."""
    earlier = set(OPEN)
    try:
        yield
    finally:
        close_all([resource for resource in OPEN if resource not in earlier])


atexit.register(close_all)
