"""One line of the table of features."""

import dataclasses
from collections.abc import Callable


@dataclasses.dataclass
class Contest:
    """Each function runs the workload once, and returns its cost. `theirs` is None if there is no peer."""

    title: str
    unit: str
    ours: Callable[[], float]
    peer: str = ''
    theirs: Callable[[], float] | None = None
