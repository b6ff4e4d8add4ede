/* The fields of the list of deleted topics. See rows.h for the notation. */
#include "console/features/topics/held_topic_fields.h"

#include "console/client/admin/private_apis.h"
#include "console/core/snapshot/fields/rows.h"

/* clang-format off */
#define OWNER struct list_deleted_topics_response_topic
GETTER(get_held_expiry, it->expires_ms > 0 ? it->expires_ms : MODEL_NONE)
GETTER(get_held_backup, it->backup_expires_ms > 0 ? it->backup_expires_ms : MODEL_NONE)
GETTER(get_held_since, it->deleted_ms > 0 ? it->deleted_ms : MODEL_NONE)
GETTER(get_held_purge, it->purge_status.size > 0 ? it->purge_status.data : NULL)
struct field_table held_topic_fields = TABLE(
    {MEMBER(name.data), OUTPUT("topic", TEXT, "topic", "The topic")},
    {MEMBER(topic_id), OUTPUT("topic_id", UUID, "id", "Its id")},
    {MEMBER(partition_count), OUTPUT("partitions", COUNT, "partitions", "Its partitions")},
    {MEMBER(lost_partition_count),
        OUTPUT("lost_partitions", COUNT, "lost", "Those without a complete replica")},
    {MEMBER(deleted_by.data), OUTPUT("deleted_by", PRINCIPAL, "deleted by", "A principal")},
    {DERIVED(get_held_since), OUTPUT("deleted_ms", TIME, "deleted (UTC)", "When it was deleted")},
    {DERIVED(get_held_expiry),
        OUTPUT("expires_ms", TIME, "expires (UTC)", "Until then it is held, and can be undeleted")},
    {DERIVED(get_held_backup),
        OUTPUT("backup_expires_ms", TIME, "backup until", "Until then it has restore points")},
    {MEMBER(incomplete_partition_count),
        OUTPUT("incomplete_partitions", COUNT, "incomplete",
               "The partitions whose restore points may lack the newest records")},
    {DERIVED(get_held_purge), OUTPUT("purge", TEXT, "purge", "What an unfinished purge waits for")},
);
#undef OWNER
/* clang-format on */
