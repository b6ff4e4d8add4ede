/* Partition directories are named TOPIC-PARTITION, without the topic ID, so a recreated topic must
 * wait until the old directory is deleted. Thousands of partitions can wait at once, so they are
 * kept in a hash table. */
#include "broker/replica/replica_internal.h"

struct name_wait {
    struct replica *replica;
    struct bytes name;
    UT_hash_handle hh;
};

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
    ASSERT(replica->name_wait == NULL);
    struct name_wait *wait = mem_zalloc(sizeof *wait);
    wait->replica = replica;
    wait->name = format_dir_name(replica);
    replica->name_wait = wait;
    HASH_ADD_KEYPTR(hh, replica->manager->names_awaited, wait->name.data, (unsigned)wait->name.size,
                    wait);
}

void replica_cancel_name_wait(struct replica *replica)
{
    struct name_wait *wait = replica->name_wait;
    if (wait != NULL) {
        HASH_DEL(replica->manager->names_awaited, wait);
        bytes_free(&wait->name);
        mem_free(wait);
        replica->name_wait = NULL;
    }
}

void replica_name_freed(const struct replica *deleted)
{
    struct bytes name = format_dir_name(deleted);
    struct name_wait *wait = HASH_GET(deleted->manager->names_awaited, name.data, name.size);
    bytes_free(&name);
    struct replica *next = wait != NULL ? wait->replica : NULL;
    if (next != NULL && !replica_name_taken(next)) {
        replica_cancel_name_wait(next);
        replica_open_log(next);
    }
}
