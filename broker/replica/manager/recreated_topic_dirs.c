/* Partition directories are named TOPIC-PARTITION, without the topic ID, so a recreated topic must
 * wait until the old directory is deleted. Thousands of partitions can wait at once, so they are
 * kept in a hash table. */
#include "broker/replica/manager/held_replicas.h"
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
    return log_dir_name_in_use(replica->dir, replica->topic, replica->key.partition) ||
           held_replicas_find_closing_dir(replica) != NULL;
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

static void end_name_wait(struct replica *next)
{
    if (next != NULL && next->name_wait != NULL && !replica_name_taken(next)) {
        replica_cancel_name_wait(next);
        replica_open_log(next);
    }
}

void replica_name_freed(const struct replica *deleted)
{
    struct bytes name = format_dir_name(deleted);
    struct name_wait *wait = HASH_GET(deleted->manager->names_awaited, name.data, name.size);
    bytes_free(&name);
    end_name_wait(wait != NULL ? wait->replica : NULL);
    /* The topic may have been undeleted under another name. */
    end_name_wait(replicas_find(deleted->manager, &deleted->key.topic_id, deleted->key.partition));
}
