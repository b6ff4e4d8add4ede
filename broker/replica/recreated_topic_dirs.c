/* Partition directories are named TOPIC-PARTITION, without the topic ID, so a recreated topic must
 * wait until the old directory is deleted. Thousands of partitions can wait at once, so they are
 * kept in a hash table. */
#include "broker/replica/replica_internal.h"
#include "common/base/assert.h"

static struct bytes format_dir_name(const struct replica *replica)
{
    struct bytes name = {0};
    bytes_printf(&name, "%s-%d", replica->topic, replica->key.partition);
    return name;
}

bool replica_name_taken(const struct replica *replica)
{
    return log_dir_name_in_use(replica->dir, replica->topic, replica->key.partition);
}

void replica_await_name(struct replica *replica)
{
    struct bytes *name = &replica->name_awaited;
    ASSERT(name->size == 0);
    *name = format_dir_name(replica);
    HASH_ADD_KEYPTR(hh_name, replica->manager->names_awaited, name->data, (unsigned)name->size,
                    replica);
}

void replica_cancel_name_wait(struct replica *replica)
{
    if (replica->name_awaited.size > 0) {
        HASH_DELETE(hh_name, replica->manager->names_awaited, replica);
        bytes_free(&replica->name_awaited);
    }
}

void replica_name_freed(const struct replica *deleted)
{
    struct replica *next = NULL;
    struct bytes name = format_dir_name(deleted);
    HASH_FIND(hh_name, deleted->manager->names_awaited, name.data, (unsigned)name.size, next);
    bytes_free(&name);
    if (next != NULL && !replica_name_taken(next)) {
        replica_cancel_name_wait(next);
        replica_open_log(next);
    }
}
