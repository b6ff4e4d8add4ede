/* The tables of the members that backups add to a snapshot. */
#include "console/core/snapshot/fields/rows.h"
#include "console/features/backups/facts.h"

struct field_table restore_fields = STORED_STRUCT(model_restore);
struct field_table backup_restore_list_fields = STORED_STRUCT(backup_restores);
struct field_table backup_broker_fact_fields = STORED_STRUCT(backup_broker_facts);
struct field_table backup_topic_fact_fields = STORED_STRUCT(backup_topic_facts);
struct field_table backup_partition_fact_fields = STORED_STRUCT(backup_partition_facts);
