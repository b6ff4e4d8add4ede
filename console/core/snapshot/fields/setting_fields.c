/* The fields of configs. See rows.h for the notation. */
#include "console/core/snapshot/fields/rows.h"

/* clang-format off */
#define OWNER struct model_setting /* Its parent is a model_settings. */
GETTER(get_setting_topic, PARENT(model_settings)->topic)
GETTER(get_setting_broker, PARENT(model_settings)->broker)
GETTER(get_setting_group, PARENT(model_settings)->group)
struct field_table setting_fields = TABLE(
    {DERIVED(get_setting_topic),
        JSON("topic", TEXT, "The topic. Of this field and the next two, two are `null`")},
    {DERIVED(get_setting_broker), JSON("broker", BROKER, "The broker")},
    {DERIVED(get_setting_group), JSON("group", TEXT, "The group")},
    {0, AT(name), FIELD_TEXT, OUTPUT("name", TEXT, "setting", "The setting")},
    {0, AT(value), FIELD_TEXT, JSON("value", TEXT, "`null` if unset or sensitive")},
    {0, AT(fallback), FIELD_TEXT,
        JSON("fallback", TEXT, "The value that would apply without this override")},
    {0, AT(source), FIELD_TEXT, OUTPUT("source", TEXT, "source",
        "`topic`, `group`, `logging`, `broker` (dynamic, per broker), `cluster` (dynamic, "
        "cluster-wide), `file` or `default`")},
    {0, AT(sensitive), FIELD_FLAG, JSON("sensitive", FLAG, "The flag from DescribeConfigs")},
    {0, AT(read_only), FIELD_FLAG, JSON("read_only", FLAG, "The flag from DescribeConfigs")},
    {0, AT(cluster_value), FIELD_TEXT},
    {0, AT(set), FIELD_FLAG},
);
#undef OWNER

#define OWNER struct model_settings
struct field_table setting_list_fields = TABLE(
    {0, AT(topic), FIELD_TEXT},
    {0, AT(group), FIELD_TEXT},
    {0, AT(loggers), FIELD_FLAG},
    {0, AT(subscription), FIELD_FLAG},
    {0, AT(broker), FIELD_NUMBER},
    {0, AT(error), FIELD_TEXT},
    {0, AT(read_ms), FIELD_TIME},
    {0, LIST(settings, count), .of = &setting_fields},
);
#undef OWNER
/* clang-format on */
