/* Parses action commands from the console's prompt or the program's arguments. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/assert.h"
#include "console/actions/engine/action_ops.h"

static enum err read_broker(const char *word, int32_t *out, struct err_text *text)
{
    char *end = NULL;
    long long id = strtoll(word, &end, 10);
    if (word[0] < '0' || word[0] > '9' || *end != '\0' || id > INT32_MAX) {
        err_set(text, "%.300s: expected a broker id", word);
        return ERR_INVALID;
    }
    *out = (int32_t)id;
    return ERR_NONE;
}

/* Parses the arguments of a command that end with BROKER DIR. */
static enum err parse_dir_command(struct action_spec *spec, enum command_id id,
                                  const char *const words[], int count, struct err_text *text)
{
    const char *path = words[count - 1];
    size_t length = strlen(path);
    *spec =
        (struct action_spec){.id = ACTION_CONFIG, .partition = -1, .cordon = id == COMMAND_CORDON};
    if (length == 0 || length >= sizeof spec->directory) {
        err_set(text, "the log directory's path must have 1 to %d bytes", ACTION_PATH_BYTES - 1);
        return ERR_INVALID;
    }
    while (length > 1 && path[length - 1] == '/') {
        length--;
    }
    memcpy(spec->directory, path, length);
    return read_broker(words[count - 2], &spec->broker, text);
}

enum err action_spec_parse(struct action_spec *spec, const struct command *c,
                           const char *const arguments[], int argument_count, int64_t now_ms,
                           struct err_text *text)
{
    char name[TEXT_MAX] = "";
    char *verb = name;
    const char *words[COMMANDS_MAX_WORDS + 3] = {NULL};
    int count = 0;
    text_add(name, "%s", c->legacy == NULL ? "-" : c->legacy);
    while (verb != NULL) {
        words[count++] = strsep(&verb, " ");
    }
    for (int i = 0; i < argument_count; i++) {
        words[count++] = arguments[i];
    }
    const char *first = count > 1 ? words[1] : "";
    const char *second = count > 2 ? words[2] : "";
    char rest[640];
    if (!command_check_count(c, argument_count, text)) {
        return ERR_INVALID;
    }
    if (c->action != NULL) {
        return action_parse(spec, c->action, arguments, argument_count, now_ms, NULL, text);
    }
    switch ((int)c->id) {
    case COMMAND_RESET:
        snprintf(rest, sizeof rest, "%.300s %.300s", second, count > 3 ? words[3] : "");
        return action_spec_reset(spec, first, rest, now_ms, text);
    case COMMAND_CORDON:
    case COMMAND_UNCORDON:
        return parse_dir_command(spec, c->id, words, count, text);
    case COMMAND_SECURITY:
        return action_spec_security(spec, words, count, text);
    case COMMAND_ABORT:
        return action_spec_abort(spec, second, text);
    case COMMAND_SKIP_DAMAGE:
        return action_spec_skip_damage(spec, words + 2, count - 2, text);
    default:
        return action_spec_resource(spec, words, count, text);
    }
}

void action_spec_resolve_partition(struct action_spec *spec, const struct model *m)
{
    char topic[ACTION_TOPIC_BYTES];
    int32_t partition = 0;
    bool ambiguous = spec->id == ACTION_RESET && spec->partition < 0;
    if (ambiguous && model_find_topic(m, spec->topic) == NULL &&
        text_parse_partition(spec->topic, topic, sizeof topic, &partition) &&
        model_find_topic(m, topic) != NULL) {
        snprintf(spec->topic, sizeof spec->topic, "%s", topic);
        spec->partition = partition;
    }
}
