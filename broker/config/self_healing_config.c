#include "broker/config/self_healing_config.h"

#include "broker/config/settings_table_macros.h"
#include "broker/config/settings_tables.h"

#define MODES "off|propose|auto"
/* A value for one broker would apply only while that node is the active controller. */
enum { FLAGS = SETTING_DYNAMIC_CLUSTER | OURS | UNLISTED };

const struct setting_def table_self_healing[] = {
    CHOICE("self.healing.disk.mode", STRING, "propose", MODES, IMPLEMENTED, FLAGS,
           "Controls whether the controller moves replicas off a disk that is fuller than "
           "self.healing.disk.threshold.percent (auto), or only proposes the moves."),
    NUMBER("self.healing.disk.threshold.percent", INT, "80", 1, 99, "%", IMPLEMENTED, FLAGS,
           "The usage of a disk above which self-healing moves replicas off it."),
    CHOICE("self.healing.fill.mode", STRING, "propose", MODES, IMPLEMENTED, FLAGS,
           "Controls whether the controller moves replicas to a new broker (auto), or only "
           "proposes the moves."),
    CHOICE("self.healing.grow.mode", STRING, "auto", MODES, IMPLEMENTED, FLAGS,
           "Controls whether the controller adds replicas to the topics that got fewer than the "
           "default for lack of brokers (auto), or only proposes that."),
    NUMBER("self.healing.max.bytes.per.second", LONG, "52428800", 1, INT64_MAX, "bytes/s",
           IMPLEMENTED, FLAGS,
           "The maximum rate at which each broker sends, and at which it receives, the replicas "
           "that self-healing moves. A drain, fill or rebalance may specify its own rate."),
    NUMBER("self.healing.max.failed.brokers", INT, "1", 1, INT32_MAX, "", IMPLEMENTED, FLAGS,
           "The number of brokers that may be gone at once. With more, self-healing stops and "
           "reports it, because a network or power failure is likelier than lost disks."),
    NUMBER("self.healing.max.moves.per.broker", INT, "10", 1, 500, "", IMPLEMENTED, FLAGS,
           "The maximum number of self-healing moves in which one broker takes part at a time."),
    CHOICE("self.healing.rack.mode", STRING, "propose", MODES, IMPLEMENTED, FLAGS,
           "Controls whether the controller moves replicas to spread each partition over the "
           "racks (auto), or only proposes the moves."),
    NUMBER("self.healing.rebuild.delay.ms", LONG, "900000", 0, INT64_MAX / 2, "ms", IMPLEMENTED,
           FLAGS,
           "Specifies how long a broker or log directory must be gone before its replicas are "
           "recreated elsewhere."),
    CHOICE("self.healing.rebuild.mode", STRING, NULL, MODES, IMPLEMENTED, FLAGS,
           "Controls whether the controller recreates the replicas of a lost broker or log "
           "directory (auto), or only proposes the moves. The default is auto, but propose in a "
           "cluster that was created by Apache Kafka."),
    END_OF_TABLE,
};

static enum healing_mode parse_mode(const char *text)
{
    return strcmp(text, "auto") == 0      ? HEALING_MODE_AUTO
           : strcmp(text, "propose") == 0 ? HEALING_MODE_PROPOSE
                                          : HEALING_MODE_OFF;
}

struct self_healing_config self_healing_config_resolve(const struct broker_settings *bs,
                                                       bool is_new_cluster)
{
    const struct settings *values = bs->values;
    const char *rebuild = settings_string(values, "self.healing.rebuild.mode");
    if (rebuild == NULL) {
        rebuild = is_new_cluster ? "auto" : "propose"; /* An upgrade must not start moving data. */
    }
    return (struct self_healing_config){
        .modes[HEALING_REBUILD] = parse_mode(rebuild),
        .modes[HEALING_RACK] = parse_mode(settings_string(values, "self.healing.rack.mode")),
        .modes[HEALING_DISK] = parse_mode(settings_string(values, "self.healing.disk.mode")),
        .modes[HEALING_FILL] = parse_mode(settings_string(values, "self.healing.fill.mode")),
        .modes[HEALING_GROW] = parse_mode(settings_string(values, "self.healing.grow.mode")),
        .rebuild_delay_ms = settings_long(values, "self.healing.rebuild.delay.ms"),
        .max_bytes_per_second = settings_long(values, "self.healing.max.bytes.per.second"),
        .disk_threshold_percent = settings_int(values, "self.healing.disk.threshold.percent"),
        .max_moves_per_broker = settings_int(values, "self.healing.max.moves.per.broker"),
        .max_failed_brokers = settings_int(values, "self.healing.max.failed.brokers")};
}
