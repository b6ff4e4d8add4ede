/* Applies metadata records to the controller's image and appends them to the metadata log. */
#include "broker/controller/controller_internal.h"
#include "broker/metrics/counters.h"
#include "common/base/quantity.h"
#include "common/wire/messages/config_record.h"

int64_t controller_slice_items(const struct controller *controller)
{
    return controller->config.slice_items > 0 ? controller->config.slice_items : INT32_MAX;
}

bool controller_has_backlog(const struct controller *controller)
{
    enum { BACKLOG_SLICES_MAX = 8 };
    return controller->appended_offset - image_offset(controller->committed) >=
           BACKLOG_SLICES_MAX * controller_slice_items(controller);
}

static void free_discarded(struct env_post *post)
{
    struct controller *controller = CONTAINER_OF(post, struct controller, free_discarded);
    int64_t items_left = controller_slice_items(controller);
    while (controller->discarded_count > 0) {
        if (!image_free_slice(controller->discarded[controller->discarded_count - 1],
                              &items_left)) {
            env_post(controller->env, post);
            return;
        }
        controller->discarded_count--;
    }
}

void controller_discard_image(struct controller *controller, struct image *image)
{
    if (image != NULL) {
        *MEM_PUSH(controller->discarded, controller->discarded_count,
                  controller->discarded_capacity) = image;
        free_discarded(&controller->free_discarded);
    }
}

void append_init(struct controller *controller)
{
    list_init(&controller->uncommitted);
    env_post_init(&controller->free_discarded, free_discarded);
}

void add_config_record(struct record_list *records, enum image_resource type, struct wire_str name,
                       struct wire_str key, struct wire_str value)
{
    ASSERT(key.size > 0 && name.size >= 0);
    struct config_record record = {
        .resource_type = (int8_t)type, .resource_name = name, .name = key, .value = value};
    record_list_add(records, RECORD_CONFIG, 0, &record);
}

static void resign(struct controller *controller, enum err error, const char *reason)
{
    /* A controller that stalled and was replaced may try to append before it learns of the new
     * epoch. */
    if (error == ERR_STALE) {
        env_warn(controller->env,
                 "controller: epoch %" PRId32 " has ended, so this controller cannot append: %s",
                 controller->epoch, reason);
    } else {
        env_error(controller->env,
                  "controller: resigning after a failed append in epoch %" PRId32 ": %s",
                  controller->epoch, reason);
    }
    ASSERT(controller->epoch != -1);
    controller->resigned = true;
    controller->writer.resign(controller->writer.ctx, controller->epoch, reason);
}

bool controller_apply_record(const struct controller *controller, struct image *image,
                             const struct record_list *records, size_t index)
{
    struct wire_bytes record = record_list_at(records, index);
    struct err_text text;
    if (record.size == 0) {
        err_set(&text, "cannot encode the field %s of a %s", records->invalid_field,
                records->invalid_type);
    } else if (image_apply_record(image, NULL, record.data, (size_t)record.size,
                                  image_offset(image) + 1, controller->epoch,
                                  env_timestamp_ms(controller->env), &text) == ERR_NONE) {
        return true;
    }
    counters_add(controller->env->counters, METRIC_METADATA_ERRORS, 1);
    env_error(controller->env,
              "controller: internal error: generated an invalid metadata record: %s", text.text);
    return false;
}

/* Returns a clone of the controller's image with records [from, to) applied, or NULL. */
static struct image *image_with(const struct controller *controller,
                                const struct record_list *records, size_t from, size_t to)
{
    struct image *image = image_clone(controller->image);
    for (size_t i = from; i < to; i++) {
        if (!controller_apply_record(controller, image, records, i)) {
            image_free(image);
            return NULL;
        }
    }
    return image;
}

struct image *controller_image_with(const struct controller *controller,
                                    const struct record_list *records, size_t from)
{
    return image_with(controller, records, from, records->count);
}

static void track_uncommitted(struct controller *controller, struct image *image,
                              int64_t last_offset)
{
    ASSERT(last_offset > controller->appended_offset);
    /* The log also has control records, which the controller's image has not counted. */
    image_set_position(image, last_offset, controller->epoch, env_timestamp_ms(controller->env));
    controller_discard_image(controller, controller->image);
    controller->image = image;
    struct uncommitted_batch *appended = mem_zalloc(sizeof *appended);
    appended->last_offset = last_offset;
    list_push(&controller->uncommitted, &appended->node);
    controller->appended_offset = last_offset;
}

/* Appends records [from, from + count) as one batch. Takes over `image`, which is their result, or
 * NULL if one is invalid. */
static enum err append_batch(struct controller *controller, const struct record_list *records,
                             size_t from, size_t count, struct image *image)
{
    ASSERT(controller->epoch != -1 && controller->task == NULL && count > 0);
    if (image == NULL) {
        return ERR_INVALID;
    }
    struct controller_record *framed = mem_array(count, sizeof *framed);
    for (size_t i = 0; i < count; i++) {
        struct wire_bytes bytes = record_list_at(records, from + i);
        framed[i] = (struct controller_record){bytes.data, (size_t)bytes.size};
    }
    struct err_text text = {{0}};
    int64_t first = controller->writer.next_offset(controller->writer.ctx);
    int64_t last = -1;
    enum err error = controller->writer.append(controller->writer.ctx, controller->epoch, framed,
                                               count, &last, &text);
    mem_free(framed);
    if (error == ERR_NONE) {
        ASSERT(last == first + (int64_t)count - 1);
        track_uncommitted(controller, image, last);
        return ERR_NONE;
    }
    controller_discard_image(controller, image);
    if (error != ERR_TOO_LARGE) {
        resign(controller, error, text.text);
    }
    return error;
}

static void log_partition_failures(const struct controller *controller)
{
    const struct partition_failures *failures = &controller->failures;
    if (failures->offline_count > 0) {
        env_warn(controller->env,
                 "controller: %zu partition%s went offline because no in-sync replica is "
                 "available (first: %s)",
                 QUANTITY(failures->offline_count), failures->first_offline.text);
    }
    if (failures->unclean_count > 0) {
        env_warn(controller->env,
                 "controller: unclean leader election for %zu partition%s; acknowledged records "
                 "may be lost (first: %s)",
                 QUANTITY(failures->unclean_count), failures->first_unclean.text);
    }
}

static enum err finish_append(struct controller *controller, enum err error)
{
    if (error == ERR_NONE) {
        log_partition_failures(controller);
        counters_add(controller->env->counters, METRIC_UNCLEAN_ELECTIONS,
                     (int64_t)controller->failures.unclean_count);
    }
    controller->failures = (struct partition_failures){0};
    return error;
}

enum err controller_append_applied(struct controller *controller, const struct record_list *records,
                                   struct image *image)
{
    return finish_append(controller, append_batch(controller, records, 0, records->count, image));
}

enum err controller_append(struct controller *controller, const struct record_list *records,
                           bool atomic)
{
    ASSERT(records->count > 0);
    size_t step = atomic ? records->count : CONTROLLER_RECORDS_PER_CALL_MAX;
    enum err error = ERR_NONE;
    for (size_t from = 0; from < records->count && error == ERR_NONE;) {
        size_t left = records->count - from;
        size_t count = left < step ? left : step;
        error = append_batch(controller, records, from, count,
                             image_with(controller, records, from, from + count));
        if (error == ERR_TOO_LARGE && !atomic && count > 1) {
            step = count / 2;
            error = ERR_NONE;
        } else {
            from += count;
        }
    }
    return finish_append(controller, error);
}
