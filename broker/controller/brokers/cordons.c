#include "broker/controller/brokers/cordons.h"

#include "broker/controller/controller_internal.h"
#include "broker/metadata/stored_tables.h"
#include "common/wire/messages/broker_registration_change_record.h"

static bool all_dirs_cordoned(const struct image_broker *broker)
{
    /* A cordoned directory that has failed is no longer in log_dirs, so the counts are not enough.
     */
    return ARRAY_ALL(
               dir, broker->log_dirs, broker->log_dir_count,
               uuids_contain(broker->cordoned_log_dirs, broker->cordoned_log_dir_count, dir)) &&
           broker->log_dir_count > 0;
}

bool cordons_exclude_broker(const struct image *image, const struct image_broker *broker)
{
    return stored_table_has_drain(image, broker->id) || all_dirs_cordoned(broker);
}

/* Returns false if nothing changes, or metadata.version has no cordons. */
static bool add_record(const struct image *image, const struct image_broker *broker,
                       const struct uuid *dirs, int32_t count, struct record_list *records)
{
    bool is_same =
        count == broker->cordoned_log_dir_count &&
        (count == 0 || memcmp(dirs, broker->cordoned_log_dirs, (size_t)count * sizeof *dirs) == 0);
    if (is_same || image_broker_record_version(image) < 4) {
        return false;
    }
    WIRE_MESSAGE(broker_registration_change_record, record);
    record.broker_id = broker->id;
    record.broker_epoch = broker->epoch;
    record.cordoned_log_dirs.items = (struct uuid *)(uintptr_t)dirs;
    record.cordoned_log_dirs.count = count;
    record_list_add(records, RECORD_BROKER_REGISTRATION_CHANGE, 3, &record);
    return true;
}

int32_t cordons_count_usable_brokers(const struct image *image)
{
    int32_t count = 0;
    FOR_EACH_BROKER(broker, image) {
        count += !cordons_exclude_broker(image, broker);
    }
    return count;
}

int32_t cordons_update(const struct image *image, const struct image_broker *broker,
                       const struct uuid *reported, int32_t count, struct record_list *records)
{
    if (count < 0) {
        return -1;
    }
    if (stored_table_has_drain(image, broker->id)) {
        reported = broker->log_dirs;
        count = broker->log_dir_count;
    }
    return add_record(image, broker, reported, count, records) ? count : -1;
}

void cordons_lift_drain(const struct image *image, const struct disk_usage *usage,
                        int32_t broker_id, struct record_list *records)
{
    const struct image_broker *broker = image_broker(image, broker_id);
    const struct broker_usage *report = broker != NULL ? disk_usage_of(usage, broker) : NULL;
    if (report == NULL || report->dir_count == 0) {
        return;
    }
    AUTO_FREE struct uuid *kept = mem_array((size_t)report->dir_count, sizeof *kept);
    int32_t count = 0;
    for (int32_t i = 0; i < report->dir_count; i++) {
        if (report->dirs[i].is_cordoned) {
            kept[count++] = report->dirs[i].id;
        }
    }
    (void)add_record(image, broker, kept, count, records);
}
