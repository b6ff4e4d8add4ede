#include "broker/env/audit.h"

#include "broker/env/audit_actions.h"
#include "broker/env/audit_subject.h"
#include "broker/env/history_event.h"
#include "common/base/printable.h"

struct audit_object {
    size_t first_line;
    enum history_kind kind;
    enum history_object type;
};

static const struct audit_output *process_output;

void audit_set_output(const struct audit_output *output)
{
    process_output = output;
}

void audit_vadd(struct audit_batch *batch, const char *subject, const char *fmt, va_list args)
{
    if (batch->line_count++ == 0) {
        bytes_append(&batch->text, subject, strlen(subject) + 1);
    }
    va_list copy;
    va_copy(copy, args);
    int length = vsnprintf(NULL, 0, fmt, copy);
    va_end(copy);
    ASSERT(length >= 0);
    size_t size = (size_t)length + 1;
    vsnprintf((char *)bytes_extend(&batch->text, size), size, fmt, args);
}

void audit_add(struct audit_batch *batch, const char *subject, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    audit_vadd(batch, subject, fmt, args);
    va_end(args);
}

void audit_about(struct audit_batch *batch, enum history_kind kind, enum history_object type,
                 const char *name, size_t name_size)
{
    struct audit_object object = {batch->line_count, kind, type};
    bytes_append(&batch->objects, &object, sizeof object);
    bytes_append(&batch->objects, name, name_size);
    bytes_append(&batch->objects, "", 1);
}

void audit_about_topic(struct audit_batch *batch, const char *topic)
{
    audit_about(batch, HISTORY_CHANGE, HISTORY_OBJECT_TOPIC, topic, strlen(topic));
}

void audit_about_group(struct audit_batch *batch, const char *group)
{
    audit_about(batch, HISTORY_CHANGE, HISTORY_OBJECT_GROUP, group, strlen(group));
}

/* Applies the objects from position *at on that begin at or before `line`. */
static void take_objects(const struct audit_batch *batch, size_t line, size_t *at,
                         struct history_event *event)
{
    while (*at < batch->objects.size) {
        struct audit_object object;
        memcpy(&object, batch->objects.data + *at, sizeof object);
        if (object.first_line > line) {
            return;
        }
        event->kind = object.kind;
        event->object_type = object.type;
        event->name = (const char *)batch->objects.data + *at + sizeof object;
        *at += sizeof object + strlen(event->name) + 1;
    }
}

/* Returns the space that follows the subject's address, or NULL. */
static char *find_words(char *subject)
{
    char *address = audit_subject_find_address(subject);
    return address != NULL ? strchr(address, ' ') : NULL;
}

static void add_to_history(struct env *env, const struct audit_batch *batch)
{
    /* The words of the subject after the address belong to each line. */
    const char *line = (const char *)batch->text.data;
    AUTO_FREE char *principal = mem_strdup(line);
    printable_replace(principal);
    char *words = find_words(principal);
    if (words != NULL) {
        *words++ = '\0';
    }
    struct history_event event = {.kind = HISTORY_CHANGE, .principal = principal};
    for (size_t i = 0, at = 0; i < batch->line_count; i++) {
        line += strlen(line) + 1;
        take_objects(batch, i, &at, &event);
        int32_t node_id =
            event.object_type == HISTORY_OBJECT_NODE ? (int32_t)strtol(event.name, NULL, 10) : -1;
        event.node_id = &node_id;
        history_record(env, &event, "%.400s%s%s%s", words != NULL ? words : "",
                       words != NULL ? " " : "", line,
                       batch->is_unconfirmed ? " (unconfirmed)" : "");
    }
}

void audit_discard(struct audit_batch *batch)
{
    bytes_free(&batch->objects);
    bytes_free(&batch->text);
    *batch = (struct audit_batch){0};
}

static char *copy_printable(struct arena *arena, const char *text)
{
    char *copy = arena_strdup(arena, text);
    printable_replace(copy);
    return copy;
}

static struct audit_fields parse_fields(struct arena *arena, const char *subject, const char *line)
{
    char *principal = copy_printable(arena, subject);
    char *address = audit_subject_find_address(principal);
    char *words = address;
    if (address != NULL) {
        *(address - strlen(" at ")) = '\0';
        (void)strsep(&words, " ");
    }
    const char *text = words != NULL ? arena_printf(arena, "%s %s", words, line) : line;
    bool is_recovery_login = starts_with(text, AUDIT_RECOVERY_LOGIN " ");
    return (struct audit_fields){
        .action =
            audit_action_of(text + (is_recovery_login ? strlen(AUDIT_RECOVERY_LOGIN " ") : 0)),
        .principal = starts_with(principal, "User:") ? principal : NULL,
        .address = address,
        .is_recovery_login = is_recovery_login};
}

bool audit_read_line(const struct audit_batch *batch, struct audit_reader *reader)
{
    arena_free(&reader->arena);
    if (reader->line_index == batch->line_count) {
        return false;
    }
    const char *subject = (const char *)batch->text.data;
    reader->text_at += strlen(subject + reader->text_at) + 1;
    const char *line = subject + reader->text_at;
    char *message = arena_printf(&reader->arena, "audit%s: %s %s",
                                 batch->is_unconfirmed ? " (unconfirmed)" : "", subject, line);
    printable_replace(message);
    /* The log takes a message's module from its file name. */
    reader->record = (struct logger_record){
        batch->is_warning ? LOGGER_WARN : LOGGER_INFO, {.file = "broker/audit/"}, message};

    struct history_event event = {.object_type = reader->object_type, .name = reader->object_name};
    take_objects(batch, reader->line_index++, &reader->objects_at, &event);
    reader->object_type = event.object_type;
    reader->object_name = event.name;
    const char *name = event.name != NULL ? copy_printable(&reader->arena, event.name) : NULL;
    reader->fields = parse_fields(&reader->arena, subject, line);
    reader->fields.topic = event.object_type == HISTORY_OBJECT_TOPIC ? name : NULL;
    reader->fields.group = event.object_type == HISTORY_OBJECT_GROUP ? name : NULL;
    reader->fields.is_unconfirmed = batch->is_unconfirmed;
    reader->fields.is_recovery_login |= event.kind == HISTORY_RECOVERY_LOGIN;
    return true;
}

void audit_write(struct env *env, struct audit_batch *batch, bool is_confirmed)
{
    batch->is_unconfirmed = !is_confirmed;
    if (batch->line_count > 0 && !batch->skips_history) {
        add_to_history(env, batch);
    }
    if (process_output != NULL && batch->line_count > 0) {
        process_output->submit(*batch);
        *batch = (struct audit_batch){0};
        return;
    }
    for (struct audit_reader reader = {0};
         env->logger != NULL && audit_read_line(batch, &reader);) {
        env->logger->sink(env->logger->ctx, &reader.record);
    }
    audit_discard(batch);
}

void audit_write_access(struct env *env, struct audit_batch *batch, enum logger_level level)
{
    batch->is_access = true;
    batch->is_warning = level == LOGGER_WARN;
    audit_write(env, batch, true);
}

bool audit_is_backlogged(bool is_administrator)
{
    const struct audit_output *output = process_output;
    return output != NULL &&
           output->backlog_bytes() >= output->backlog_max_bytes * (is_administrator ? 2 : 1);
}

size_t audit_backlog_max_bytes(void)
{
    return process_output->backlog_max_bytes;
}

int64_t audit_lost_line_count(void)
{
    return process_output != NULL ? process_output->lost_line_count() : 0;
}
