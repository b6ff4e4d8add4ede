"""Gives one input to Apache Kafka and to Barnabas, and compares the verdicts.

Whatever starts Kafka must start Barnabas and admit the same clients. Each module in inputs/ has a function
generate(context) that yields Input objects. An input declares what Kafka does, and the test fails if Kafka does
something else, so an input cannot pass because it is broken for both brokers.

An input may list a difference, which must then exist. A Refusal gives the reason, the remedy that Barnabas's error
must name, and the settings with which the brokers agree. A tolerance says why it is harmless that Barnabas accepts
more, and never covers the clients that must be turned away.
"""
import dataclasses
import json
import os
import subprocess
import tempfile
from pathlib import Path

from tests.support import resources
from tests.support.cluster import Broker, free_ports, wait_for
from tests.support.java import compiled, java
from tests.support.software import Barnabas

CLUSTER_ID = "c3RhcnR1cC1jb21wYXJpcw"
TIMEOUT_SECONDS = 120
# These only make Kafka start and stop sooner. They precede the input's settings, which override them.
KAFKA_TUNING = (b"broker.heartbeat.interval.ms=50\ncontrolled.shutdown.enable=false\n"
                b"log.cleaner.dedupe.buffer.size=2097152\nnum.io.threads=2\nnum.network.threads=1\n")


class JavaError(Exception):
    """A Java method threw. The text lists the exception and its causes."""


class Java:
    """A JVM with Kafka's jars and the classes of this folder."""

    def __init__(self, log, environment=None):
        command = java("-Xmx512m", "Startup", class_path=[compiled(Path(__file__).parent)], log_level="warn")
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=log, encoding="utf-8", env={**os.environ, **(environment or {})})

    def call(self, name, argument=None):
        """Returns the result of `public static Object method(JsonNode)`, which is named as "Class.method"."""
        class_name, method = name.split(".")
        print(json.dumps({"class": class_name, "method": method, "argument": argument}, default=str),
              file=self.process.stdin, flush=True)
        answer = json.loads(self.process.stdout.readline())
        if "error" in answer:
            raise (TimeoutError if answer["timeout"] else JavaError)(answer["error"])
        return answer["result"]

    def close(self):
        self.process.kill()
        self.process.communicate()


@dataclasses.dataclass
class Context:
    """What the inputs of one module share."""
    folder: Path  # Empty at first, and removed after the run.
    java: Java
    log: object  # The file that receives the output of the JVMs.
    barnabasd: str


@dataclasses.dataclass
class Refusal:
    """An intended difference: Barnabas refuses something that Kafka accepts."""
    reason: str
    remedy: str  # Text that Barnabas's output must contain.
    fix: dict = None  # Settings that follow the remedy. With them, Barnabas must behave as Kafka does.
    clients: tuple = ()  # The clients that Barnabas turns away. If there are none, Barnabas does not start.


@dataclasses.dataclass
class Verdict:
    starts: bool
    admitted: frozenset = frozenset()
    output: str = dataclasses.field(default="", compare=False)

    def __str__(self):
        return f"starts and admits {sorted(self.admitted)}" if self.starts else "does not start"


class Node:
    """The folder and the ports of one attempt to start."""

    def __init__(self, folder):
        self.folder = Path(folder)
        self.config = self.folder / "server.properties"
        self.port, self.internal_port, self.controller_port = free_ports(3)

    def expand(self, text):
        for name, value in (("PORT", self.port), ("INTERNAL_PORT", self.internal_port),
                            ("CONTROLLER_PORT", self.controller_port), ("FOLDER", self.folder)):
            text = text.replace(f"@{name}@", str(value))
        return text


def escape(value):
    """Returns a value as it is written in a Java properties file."""
    units = str(value).replace("\\", "\\\\").encode("utf-16-be")
    codes = (int.from_bytes(units[i:i + 2], "big") for i in range(0, len(units), 2))
    return "".join(chr(code) if 32 <= code < 127 else {10: "\\n", 13: "\\r"}.get(code, f"\\u{code:04x}") for code in codes)


@dataclasses.dataclass
class Input:
    """A configuration of a combined node with the listeners CLIENT, INTERNAL and CONTROLLER.

    Settings, text and variables may contain @PORT@ (of CLIENT), @INTERNAL_PORT@, @CONTROLLER_PORT@ and @FOLDER@.
    A client is a dict of Java client settings, or a function of the Node that returns whether it got in.
    A subclass can replace the methods, to start the brokers in another way.
    """
    name: str
    settings: dict = dataclasses.field(default_factory=dict)  # A value of None removes one of the base settings.
    protocol: str = "PLAINTEXT"  # Of the listener CLIENT, and the default of the clients.
    text: bytes = b""  # Appended to the properties file.
    java_properties: dict = dataclasses.field(default_factory=dict)  # Barnabas gets these as -D options in KAFKA_OPTS.
    environment: dict = dataclasses.field(default_factory=dict)  # With variables, Kafka needs a JVM of its own.
    starts: bool = True  # Whether Kafka starts. None leaves its verdict open, for example if it depends on the JDK.
    clients: dict = dataclasses.field(default_factory=dict)  # By name: the clients that Kafka admits if it starts.
    strangers: dict = dataclasses.field(default_factory=dict)  # By name: the clients that neither broker may admit.
    refusal: Refusal = None
    tolerance: str = None  # Why Barnabas starts and admits `clients` although Kafka does not.
    error: str = ""  # Text that Barnabas's output must contain.
    runs: bool = True  # If false, the commands only format or check the node, and their success counts as a start.

    def all_settings(self):
        listeners = "CLIENT://127.0.0.1:@PORT@,INTERNAL://127.0.0.1:@INTERNAL_PORT@"
        settings = {
            "process.roles": "broker,controller", "node.id": 1, "log.dirs": "@FOLDER@/data",
            "listeners": listeners + ",CONTROLLER://127.0.0.1:@CONTROLLER_PORT@", "advertised.listeners": listeners,
            "listener.security.protocol.map": f"CLIENT:{self.protocol},INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name": "INTERNAL", "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": "1@127.0.0.1:@CONTROLLER_PORT@", **self.settings}
        return {name: value for name, value in settings.items() if value is not None}

    def properties_file(self, node):
        lines = "".join(f"{name}={escape(value)}\n" for name, value in self.all_settings().items())
        return node.expand(lines + self.text.decode("latin-1")).encode("latin-1")

    def start_kafka(self, java, node):
        """Raises JavaError if Kafka does not start."""
        node.config.write_bytes(KAFKA_TUNING + self.properties_file(node))
        java.call("Startup.storageTool", ["format", "--cluster-id", CLUSTER_ID, "--config", node.config])
        if self.runs:
            java.call("Startup.start", node.config)

    def barnabas_command(self, barnabasd, node):
        node.config.write_bytes(self.properties_file(node))
        return [barnabasd, *([] if self.runs else ["format", "--cluster-id", CLUSTER_ID]), "--config", node.config]

    def variables(self, node):
        return {name: node.expand(str(value)) for name, value in self.environment.items()}


def try_clients(context, case, node):
    """Returns the verdict of a running node."""
    admitted, output = set(), ""
    for name, client in {**case.clients, **case.strangers}.items():
        try:
            if not callable(client):
                context.java.call("Startup.connect",
                                  {"port": node.port, "settings": {"security.protocol": case.protocol, **client}})
            if not callable(client) or client(node):
                admitted.add(name)
        except JavaError as error:
            output += f"client {name}: {error}\n"
    return Verdict(True, frozenset(admitted), output)


def run_kafka(context, case):
    with tempfile.TemporaryDirectory(dir=context.folder) as folder, resources.scope():
        node = Node(folder)
        java = Java(context.log, case.variables(node)) if case.environment else context.java
        try:
            java.call("Startup.setProperties", case.java_properties)
            case.start_kafka(java, node)
            return try_clients(context, case, node)
        except JavaError as error:
            return Verdict(False, output=str(error))
        finally:
            if case.environment:
                java.close()
            else:
                java.call("Startup.stop")
                java.call("Startup.setProperties", {})


@dataclasses.dataclass(frozen=True)
class InputCommand(Barnabas):
    """Runs barnabasd with an input's own command line, which is part of what is tested."""
    words: tuple = ()

    def command(self, node):
        return list(self.words)

    def is_ready(self, node):
        return b"address " in Path(node.out_path).read_bytes()


def run_barnabas(context, case):
    with tempfile.TemporaryDirectory(dir=context.folder) as folder, resources.scope():
        node = Node(folder)
        broker = Broker(software=InputCommand(words=tuple(case.barnabas_command(context.barnabasd, node))))
        options = " ".join(f"-D{name}={value}" for name, value in case.java_properties.items())
        broker.environment = {"KAFKA_OPTS": options, **case.variables(node)}
        broker.start(wait=False)
        wait_for("barnabasd starts or exits", lambda: broker.software.is_ready(broker) or not broker.is_running(), TIMEOUT_SECONDS)
        if broker.software.is_ready(broker):
            verdict = try_clients(context, case, node)
        else:
            verdict = Verdict(not case.runs and broker.process.returncode == 0)
        status = broker.stop(TIMEOUT_SECONDS)
        verdict.output = Path(broker.log_path).read_text(errors="replace") + verdict.output
    if status < 0 or (status == 0) != verdict.starts or "Sanitizer" in verdict.output:
        raise RuntimeError(f"barnabasd ended with status {status}:\n{verdict.output[-2000:]}")
    return verdict


def find_problems(context, case, kafka):
    """Yields what is wrong with an input, given Kafka's verdict, or None if Kafka was not run."""
    complete = Verdict(True, frozenset(case.clients))
    declared = complete if case.starts or (case.starts is None and (kafka is None or kafka.starts)) else Verdict(False)
    if kafka is not None and case.starts is not None:
        if case.tolerance and kafka == complete:
            yield "the listed tolerance is no difference"
        if kafka.starts != case.starts or kafka.admitted - complete.admitted or (not case.tolerance and kafka != declared):
            yield f"the input says that Kafka {declared}, but it {kafka}:\n{kafka.output}"
    expected = complete if case.tolerance else kafka or declared
    if case.refusal:
        fixed, turned_away = expected, frozenset(case.refusal.clients)
        expected = Verdict(True, expected.admitted - turned_away) if turned_away else Verdict(False)
    barnabas = run_barnabas(context, case)
    if barnabas != expected:
        yield f"expected that Barnabas {expected}, but it {barnabas}:\n{barnabas.output[-900:]}"
    for text in case.error, case.refusal.remedy if case.refusal else "":
        if text not in barnabas.output:
            yield f"Barnabas's output lacks '{text}':\n{barnabas.output[-900:]}"
    if case.refusal and case.refusal.fix:
        barnabas = run_barnabas(context, dataclasses.replace(case, settings={**case.settings, **case.refusal.fix}))
        if barnabas != fixed:
            yield f"after the remedy, Barnabas {barnabas}, whereas Kafka {fixed}:\n{barnabas.output[-900:]}"
