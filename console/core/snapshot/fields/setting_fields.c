/* The fields of configs. See rows.h for the notation. */
#include "console/core/snapshot/fields/rows.h"

/* clang-format off */
#define OWNER struct model_setting /* Its parent is a model_settings. */
GETTER(get_setting_topic, PARENT(model_settings)->topic)
GETTER(get_setting_broker, PARENT(model_settings)->broker)
GETTER(get_setting_group, PARENT(model_settings)->group)
struct field_table setting_fields = STORED_TABLE(
    {DERIVED(get_setting_topic),
        JSON("topic", TEXT, "The topic. Of this field and the next two, two are `null`")},
    {DERIVED(get_setting_broker), JSON("broker", BROKER, "The broker")},
    {DERIVED(get_setting_group), JSON("group", TEXT, "The group")},
    {AT(name), OUTPUT("name", TEXT, "setting", "The setting")},
    {AT(value), JSON("value", TEXT, "`null` if unset or sensitive")},
    {AT(fallback), JSON("fallback", TEXT, "The value that would apply without this override")},
    {AT(source), OUTPUT("source", TEXT, "source",
        "`topic`, `group`, `logging`, `broker` (dynamic, per broker), `cluster` (dynamic, "
        "cluster-wide), `file` or `default`")},
    {AT(sensitive), JSON("sensitive", FLAG, "The flag from DescribeConfigs")},
    {AT(read_only), JSON("read_only", FLAG, "The flag from DescribeConfigs")},
);
#undef OWNER

struct field_table setting_list_fields = STORED_STRUCT(model_settings);
/* clang-format on */
