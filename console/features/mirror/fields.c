/* The fields of mirror topics. See rows.h for the notation. */
#include "console/core/snapshot/fields/rows.h"
#include "console/features/mirror/facts.h"

/* clang-format off */
#define OWNER struct model_topic
#define OF_MIRROR(member, otherwise) (mirror_of(it) != NULL ? mirror_of(it)->member : (otherwise))
GETTER(get_source, OF_MIRROR(source_cluster_id, NULL))
GETTER(get_source_topic, mirror_of(it) == NULL || uuid_is_zero(&mirror_of(it)->source_topic_id)
       ? NULL : arena_strdup(at->arena, UUID_TEXT(&mirror_of(it)->source_topic_id)))
GETTER(get_state, mirror_of(it) != NULL && mirrors_are_current(m)
       ? mirror_status_name(mirror_of(it)->status) : NULL)
GETTER(get_state_partitions, OF_MIRROR(status_partitions, MODEL_NONE))
GETTER(get_lag_records, mirrors_lag_records(m, it))
GETTER(get_lag_ms, mirrors_lag_ms(m, it))
GETTER(get_report_age,
       value_read_at(value_number(OF_MIRROR(report_age_ms, MODEL_NONE)), m,
                     mirrors_summary(m)->read_ms))
GETTER(get_first_copy, mirrors_first_copy_percent(it))
GETTER(get_text, OF_MIRROR(text, NULL))
GETTER(get_text_partition,
       OF_MIRROR(text, NULL) != NULL ? mirror_of(it)->text_partition : MODEL_NONE)
struct field_table mirror_fields = TABLE(
    {MEMBER(name), OUTPUT("topic", TEXT, "topic", "The mirror topic")},
    {DERIVED(get_source), OUTPUT("source_cluster_id", TEXT, "source", "The source's cluster id")},
    {DERIVED(get_source_topic), JSON("source_topic_id", TEXT,
        "The topic's id there; `null` if the source has no topic ids")},
    {DERIVED(get_state), OUTPUT("state", TEXT, "state",
        "The worst [state](monitoring.md#mirrors) of a partition: "
        "`following`, `starting`, `first-copy`, `behind`, `incomplete`, `retrying`, `stopped` or "
        "`silent`")},
    {DERIVED(get_state_partitions),
        JSON("state_partitions", COUNT, "The partitions that are in this state")},
    {DERIVED(get_lag_records), OUTPUT("lag_records", COUNT, "lag",
        "The offsets that the mirror last saw on the source and has not copied")},
    {DERIVED(get_lag_ms), OUTPUT("lag_ms", DURATION, "time lag",
        "The topic has all that its source had this long ago")},
    {DERIVED(get_report_age), OUTPUT("report_age_ms", DURATION, "last report",
        "The longest time for which a partition has had no report")},
    {DERIVED(get_first_copy), JSON("first_copy_percent", COUNT,
        "The progress of the first copy, by offsets; `null` once it is complete")},
    {DERIVED(get_text), OUTPUT("message", TEXT_OR_NONE, "message",
        "The mirror's cause and remedy for the worst partition, or a notice")},
    {DERIVED(get_text_partition), JSON("message_partition", ID, "That partition")},
);
#undef OWNER
/* clang-format on */
