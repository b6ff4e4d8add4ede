/* Formats and parses meta.properties, partition.metadata, the clean shutdown file, and the names
 * of partition directories and segment files. */
#include "broker/log/format/format.h"

void meta_format(const struct log_dir_meta *meta, struct bytes *out)
{
    ASSERT(meta->cluster_id[0] != '\0');
    bytes_printf(out, "version=1\ncluster.id=%s\nnode.id=%" PRId32 "\ndirectory.id=%s\n",
                 meta->cluster_id, meta->node_id, UUID_TEXT(&meta->directory_id));
}

/* Copies the next line, without surrounding whitespace, and advances *at. Returns false at the
 * end. */
static bool next_line(const char **at, const char *end, char *line, size_t line_size)
{
    if (*at >= end) {
        return false;
    }
    const char *stop = memchr(*at, '\n', (size_t)(end - *at));
    const char *next = stop == NULL ? end : stop + 1;
    const char *from = *at;
    const char *to = stop == NULL ? end : stop;
    while (from < to && (*from == ' ' || *from == '\t')) {
        from++;
    }
    while (to > from && (to[-1] == ' ' || to[-1] == '\t' || to[-1] == '\r')) {
        to--;
    }
    size_t size = (size_t)(to - from);
    if (size >= line_size) {
        size = line_size - 1;
    }
    memcpy(line, from, size);
    line[size] = '\0';
    *at = next;
    return true;
}

/* Returns the value if `line` is "KEY<separator>VALUE", and otherwise NULL. */
static char *value_of(char *line, const char *key, char separator)
{
    size_t length = strlen(key);
    if (strncmp(line, key, length) != 0) {
        return NULL;
    }
    char *at = line + length;
    while (*at == ' ') {
        at++;
    }
    if (*at != separator) {
        return NULL;
    }
    at++;
    while (*at == ' ') {
        at++;
    }
    return at;
}

/* Java writes a backslash before each of "=:#!" in a value. */
static void remove_backslashes(char *value)
{
    for (char *at = value; (at = strchr(at, '\\')) != NULL;) {
        memmove(at, at + 1, strlen(at));
    }
}

static bool number_parse(const char *text, int64_t min, int64_t max, int64_t *out)
{
    if (*text == '\0' || *text == ' ' || *text == '+') {
        return false;
    }
    char *end = NULL;
    errno = 0;
    long long value = strtoll(text, &end, 10);
    if (errno != 0 || *end != '\0' || value < min || value > max) {
        return false;
    }
    *out = value;
    return true;
}

enum err meta_parse(const void *data, size_t size, struct log_dir_meta *meta, struct err_text *text)
{
    const char *at = data;
    const char *end = at + size;
    char line[512];
    int64_t version = -1;
    int64_t node_id = -1;
    bool directory = false;
    *meta = (struct log_dir_meta){.node_id = -1};
    if (size > 0 && memchr(data, '\0', size) != NULL) {
        return ERR_FAIL(
            text, ERR_CORRUPT,
            "the file contains a zero byte, possibly from a power failure during a write");
    }
    while (next_line(&at, end, line, sizeof line)) {
        char *value = NULL;
        if (line[0] == '#' || line[0] == '!' || line[0] == '\0') {
            continue;
        }
        bool good = true;
        if ((value = value_of(line, "version", '=')) != NULL) {
            good = number_parse(value, 0, 1, &version);
        } else if ((value = value_of(line, "cluster.id", '=')) != NULL) {
            remove_backslashes(value);
            /* White space at either end would be lost when the file is written again. */
            good = value[0] != '\0' && strlen(value) < sizeof meta->cluster_id && value[0] != ' ' &&
                   !isspace((unsigned char)value[strlen(value) - 1]);
            snprintf(meta->cluster_id, sizeof meta->cluster_id, "%.63s", value);
        } else if ((value = value_of(line, "node.id", '=')) != NULL ||
                   (value = value_of(line, "broker.id", '=')) != NULL) {
            good = number_parse(value, 0, INT32_MAX, &node_id);
        } else if ((value = value_of(line, "directory.id", '=')) != NULL) {
            good = directory = uuid_parse(value, &meta->directory_id);
        }
        if (!good) {
            return ERR_FAIL(text, ERR_CORRUPT, "line \"%.100s\" has an invalid value", line);
        }
    }
    meta->node_id = (int32_t)node_id;
    if (version == 0) {
        return ERR_FAIL(text, ERR_CORRUPT,
                        "version=0 means that this directory belongs to a ZooKeeper-based cluster; "
                        "migrate it to KRaft with Apache Kafka 3.9 first");
    }
    const char *missing = version != 1                  ? "version=1"
                          : meta->cluster_id[0] == '\0' ? "cluster.id"
                          : node_id < 0                 ? "node.id"
                          : !directory
                              ? "directory.id (Apache Kafka 3.7 and later add it at startup)"
                              : NULL;
    if (missing != NULL) {
        return ERR_FAIL(text, ERR_CORRUPT, "%s is missing", missing);
    }
    return ERR_NONE;
}

void partition_metadata_format(const struct uuid *topic_id, struct bytes *out)
{
    bytes_printf(out, "version: 0\ntopic_id: %s\n", UUID_TEXT(topic_id));
}

enum err partition_metadata_parse(const void *data, size_t size, struct uuid *topic_id,
                                  struct err_text *text)
{
    const char *at = data;
    const char *end = at + size;
    char line[128];
    int64_t version = -1;
    bool found = false;
    while (next_line(&at, end, line, sizeof line)) {
        char *value = NULL;
        if ((value = value_of(line, "version", ':')) != NULL) {
            if (!number_parse(value, 0, 0, &version)) {
                break;
            }
        } else if ((value = value_of(line, "topic_id", ':')) != NULL) {
            found = uuid_parse(value, topic_id);
        }
    }
    if (version != 0 || !found) {
        return ERR_FAIL(text, ERR_CORRUPT,
                        "the file must contain the lines \"version: 0\" and \"topic_id: UUID\"");
    }
    return ERR_NONE;
}

void clean_shutdown_format(int64_t broker_epoch, struct bytes *out)
{
    bytes_printf(out, "{\"version\":0,\"brokerEpoch\":%" PRId64 "}", broker_epoch);
}

int64_t clean_shutdown_parse(const void *data, size_t size)
{
    static const char key[] = "\"brokerEpoch\"";
    const char *at = size == 0 ? NULL : memmem(data, size, key, sizeof key - 1);
    if (at == NULL) {
        return -1;
    }
    const char *end = (const char *)data + size;
    char number[32];
    size_t length = 0;
    for (at += sizeof key - 1; at < end && (*at == ':' || *at == ' '); at++) {
    }
    for (; at < end && length + 1 < sizeof number && strchr("-0123456789", *at) != NULL; at++) {
        number[length++] = *at;
    }
    number[length] = '\0';
    int64_t epoch = -1;
    return number_parse(number, 0, INT64_MAX, &epoch) ? epoch : -1;
}

bool partition_name_parse(const char *name, char *topic, size_t topic_size, int32_t *partition)
{
    const char *dash = strrchr(name, '-');
    if (dash == NULL || dash == name || (size_t)(dash - name) >= topic_size) {
        return false;
    }
    int64_t number = 0;
    if (dash[1] < '0' || dash[1] > '9' || !number_parse(dash + 1, 0, INT32_MAX, &number)) {
        return false;
    }
    memcpy(topic, name, (size_t)(dash - name));
    topic[dash - name] = '\0';
    *partition = (int32_t)number;
    return true;
}

bool segment_name_parse(const char *name, const char *suffix, int64_t *base_offset)
{
    enum { DIGITS = 20 };
    size_t length = strlen(name);
    if (length != DIGITS + strlen(suffix) || strcmp(name + DIGITS, suffix) != 0) {
        return false;
    }
    char number[DIGITS + 1];
    memcpy(number, name, DIGITS);
    number[DIGITS] = '\0';
    if (strspn(number, "0123456789") != DIGITS) {
        return false;
    }
    return number_parse(number, 0, INT64_MAX, base_offset);
}

char *segment_path(const char *dir_path, int64_t base_offset, const char *suffix)
{
    ASSERT(base_offset >= 0);
    size_t size = strlen(dir_path) + strlen(suffix) + 32;
    char *path = mem_alloc(size);
    snprintf(path, size, "%s/%020" PRId64 "%s", dir_path, base_offset, suffix);
    return path;
}

char *path_join(const char *dir_path, const char *name)
{
    size_t size = strlen(dir_path) + strlen(name) + 2;
    char *path = mem_alloc(size);
    snprintf(path, size, "%s/%s", dir_path, name);
    return path;
}
