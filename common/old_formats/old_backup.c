#include "common/old_formats/old_backup.h"

#include "common/old_formats/old_rows.h"

bool old_backup_lacks_ranges(const struct backup_cluster *cluster)
{
    return cluster->time_ms > 0 && cluster->checkpoint_id == 0;
}

void old_backup_convert(struct backup_cluster *cluster, struct arena *arena)
{
    if (old_backup_lacks_ranges(cluster)) {
        cluster->changed_ms = cluster->time_ms;
    }
    FOR_EACH_MUTABLE(row, cluster->rows.items, cluster->rows.count) {
        int index =
            FIND_INDEX(i, STORED_TABLE_COUNT, wire_str_is(row->table, stored_table_defs[i].name));
        if (index >= 0) { /* A later release may back up more tables. */
            enum stored_table table = (enum stored_table)index;
            row->text = wire_str(old_rows_convert(&table, wire_str_dup(arena, row->key),
                                                  wire_str_dup(arena, row->text), arena));
        }
    }
}
