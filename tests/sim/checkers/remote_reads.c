/* The linker passes the remote reader's calls through this file. It is the reader that knows for
 * which partition an object was read, because a borrowed segment has the key of its source. */
#include "tests/sim/checkers/remote_reads.h"

#include <stdio.h>
#include <string.h>

#include "broker/tier/reader/reader_internal.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/remote_segments.h"
#include "tests/sim/workloads/tiering.h"

/* The reader keeps a failure for its client for 3 s, and a share partition for another second.
 * The broker's clock may be slow. */
enum { FAILURE_KEPT_US = 5000000 };

__typeof__(download_end) __real_download_end, __wrap_download_end;
__typeof__(reader_report_damage) __real_reader_report_damage, __wrap_reader_report_damage;

/* The last download of a partition that a fault has failed. */
struct failed_download {
    char topic[256];
    int32_t partition;
    int64_t failed_us;
};

static struct {
    struct simulation *run;
    struct failed_download *failures;
    size_t count;
    size_t capacity;
} self;

void remote_reads_observe(struct simulation *run)
{
    mem_free(self.failures);
    memset(&self, 0, sizeof self);
    self.run = run;
}

static struct failed_download *find_failure(const char *topic, int32_t partition)
{
    return ARRAY_FIND(item, self.failures, self.count,
                      item->partition == partition && strcmp(item->topic, topic) == 0);
}

static void note_failure(const struct cached_segment *segment)
{
    int32_t partition = segment->key.partition.partition;
    struct failed_download *failure = find_failure(segment->topic, partition);
    if (failure == NULL) {
        failure = MEM_PUSH(self.failures, self.count, self.capacity);
        snprintf(failure->topic, sizeof failure->topic, "%s", segment->topic);
        failure->partition = partition;
    }
    failure->failed_us = sim_now_us(self.run->sim);
}

static bool was_damaged(const struct remote_segment *segment)
{
    const struct tiering *tiering = self.run->tiering;
    struct segment_key key;
    return tiering != NULL && ARRAY_ANY(object, tiering->damage.objects, tiering->damage.count,
                                        remote_history_parse_key(object->key, &key) &&
                                            uuid_equal(&key.id, &segment->id));
}

void __wrap_download_end(struct download *download)
{
    if (self.run != NULL && download->error != ERR_NONE && !download->cancelled &&
        (strstr(download->text.text, SIM_STORE_INJECTED) != NULL ||
         was_damaged(download->segment->metadata))) {
        note_failure(download->segment);
    }
    __real_download_end(download);
}

/* `metadata` is a later segment if the read needed that segment's aborted transactions. */
void __wrap_reader_report_damage(const struct cached_segment *segment,
                                 const struct remote_segment *metadata, enum err error,
                                 const char *message)
{
    if (self.run != NULL && error != ERR_NONE && was_damaged(metadata)) {
        note_failure(segment);
    }
    __real_reader_report_damage(segment, metadata, error, message);
}

bool remote_reads_explain_error(const char *topic, int32_t partition, int64_t sent_us,
                                int16_t error)
{
    const struct failed_download *failure = find_failure(topic, partition);
    return exempt(EXEMPT_OBJECT_STORE_ERROR, error == KAFKA_UNKNOWN_SERVER_ERROR &&
                                                 failure != NULL &&
                                                 failure->failed_us + FAILURE_KEPT_US >= sent_us);
}
