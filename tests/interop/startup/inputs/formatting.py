"""The arguments of `kafka-storage format`, and the configurations that it accepts."""
import dataclasses
import shlex

from ..harness import CLUSTER_ID, KAFKA_TUNING, Input, Refusal
from ..logins import PLAIN_JAAS, SCRAM, scram

DYNAMIC = {"controller.quorum.voters": None, "controller.quorum.bootstrap.servers": "127.0.0.1:@CONTROLLER_PORT@"}
SCRAM_LISTENER = {"sasl.enabled.mechanisms": "SCRAM-SHA-256", "listener.name.client.scram-sha-256.sasl.jaas.config": SCRAM + ";"}


@dataclasses.dataclass
class Format(Input):
    commands: tuple = ("",)  # The further arguments of each run of `format`.

    def arguments(self, node):
        return [["format", "-t", CLUSTER_ID, "-c", str(node.config), *node.expand(each).split()] for each in self.commands]

    def start_kafka(self, java, node):
        node.config.write_bytes(KAFKA_TUNING + self.properties_file(node))
        for arguments in self.arguments(node):
            java.call("Startup.storageTool", arguments)
        if self.runs:
            java.call("Startup.start", node.config)

    def barnabas_command(self, barnabasd, node):
        node.config.write_bytes(self.properties_file(node))
        steps = [shlex.join([barnabasd, *arguments]) for arguments in self.arguments(node)]
        start = ["exec " + shlex.join([barnabasd, "--config", str(node.config)])] if self.runs else []
        return ["sh", "-c", " && ".join(steps + start)]


def generate(context):
    def levels(name, command, settings=None, **expected):
        expected = {feature.replace("elr", "eligible.leader.replicas") + ".version": level for feature, level in expected.items()}
        return Format(name, settings or {}, commands=(command,),
                      clients={"features": lambda node: context.java.call("Configurations.features", node.port) == expected})

    def only_format(name, settings, *commands, **fields):
        return Format(name, settings, commands=commands or ("",), runs=False, **fields)

    latest = dict(metadata=33, elr=1, group=1, transaction=2, share=2, streams=1)
    yield levels("default-levels", "", **latest)
    yield levels("release-3.7", "--release-version 3.7", metadata=19)
    yield levels("release-4.0-IV0", "-r 4.0-IV0", metadata=22, group=1)
    yield levels("release-4.1.1", "-r 4.1.1", metadata=27, elr=1, group=1, transaction=2)
    yield levels("release-4.3", "-r 4.3", **{**latest, "metadata": 30, "share": 1})
    yield levels("features", "-r 4.0 -f group.version=0 --feature eligible.leader.replicas.version=1", metadata=25, elr=1, transaction=2)
    yield levels("standalone", "-s -f kraft.version=1", DYNAMIC, **latest, kraft=1)
    yield levels("initial-controllers", "-I 1@127.0.0.1:@CONTROLLER_PORT@:JEXY6aqzQY-32P5TStzaFg", DYNAMIC, **latest, kraft=1)
    yield only_format("release-3.6", {}, "-r 3.6", refusal=Refusal("metadata.version must be at least 3.7-IV2", "from 3.7-IV2"))
    yield only_format("unknown-release", {}, "-r 4.5", starts=False, error="to 4.4-IV2")
    yield only_format("unknown-feature", {}, "-f color.version=1", starts=False, error="color.version")
    yield only_format("feature-needs-later-release", {}, "-r 3.9 -f eligible.leader.replicas.version=1", starts=False, error="4.0-IV1")
    yield only_format("twice", {}, "", "", starts=False, error="--ignore-formatted")
    yield only_format("ignore-other-cluster", {}, "", "-g -t MkU3OEVBNTcwNTJENDM2Qg", starts=False, error="belongs to cluster")
    yield only_format("joining-controller", DYNAMIC, "-N")
    yield only_format("joining-with-static-voters", {}, "--no-initial-controllers")
    yield only_format("standalone-with-static-voters", {}, "--standalone", starts=False, error="controller.quorum.voters")
    yield only_format("invalid-value", {"num.partitions": "x"}, starts=False, error="num.partitions")
    yield only_format("before-sasl-is-configured", {"inter.broker.listener.name": "CLIENT"}, protocol="SASL_PLAINTEXT",
                      error="before the first start")
    yield only_format("before-the-files-exist", {"ssl.keystore.location": "/missing.jks", "sasl.enabled.mechanisms": "PLAIN"},
                      protocol="SASL_SSL", java_properties={"java.security.auth.login.config": "/missing.conf"})
    yield only_format("before-the-secrets-exist", {
        "config.providers": "env", "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
        "sasl.enabled.mechanisms": "PLAIN", PLAIN_JAAS: "${env:JAAS_OF_A_LATER_STEP}"}, protocol="SASL_PLAINTEXT")
    yield only_format("before-the-plug-ins-exist", {"authorizer.class.name": "com.example.Authorizer",
                                                    "remote.log.storage.system.enable": "true"})
    yield Format("ignore-formatted", {**DYNAMIC, **SCRAM_LISTENER}, "SASL_PLAINTEXT",
                 commands=("-s -S SCRAM-SHA-256=[name=alice,password=secret]", "-s -g -S SCRAM-SHA-256=[name=bob,password=secret]"),
                 clients={"alice": scram()}, strangers={"bob": scram("bob")})
    yield Format("scram-arguments", SCRAM_LISTENER, "SASL_PLAINTEXT",
                 commands=('--add-scram=SCRAM-SHA-256=[name="alice",iterations=8192,password="a=b"] '
                           "--add-scram SCRAM-SHA-512=[name=bob,password=secret]",),
                 clients={"alice": scram(password="a=b")}, strangers={"other mechanism": scram("bob")})
