#include "console/provision/backup_url.h"

#include "common/base/node_files.h"

enum { ROOT, BUCKET, PREFIX, REGION, ENDPOINT };

static const struct {
    const char *key;
    const char *parameter; /* in the URL's query, or NULL */
} parts[BACKUP_URL_SETTINGS] = {[ROOT] = {"rsm.config.storage.root", NULL},
                                [BUCKET] = {"rsm.config.storage.s3.bucket.name", NULL},
                                [PREFIX] = {"rsm.config.key.prefix", "prefix"},
                                [REGION] = {"rsm.config.storage.s3.region", "region"},
                                [ENDPOINT] = {"rsm.config.storage.s3.endpoint.url", "endpoint"}};

static bool parse_query(char *query, struct backup_url_setting *out)
{
    while (query != NULL) {
        char *value = strsep(&query, "&");
        const char *name = strsep(&value, "=");
        int at = FIND_INDEX(i, BACKUP_URL_SETTINGS, str_equal(parts[i].parameter, name));
        if (at < 0 || value == NULL || out[at].value[0] != '\0') {
            return false;
        }
        out[at].value = value;
    }
    return true;
}

static bool parse_location(char *location, struct backup_url_setting *out)
{
    if (starts_with(location, "file:///")) {
        out[ROOT].value = location + strlen("file://");
        return true;
    }
    if (!starts_with(location, "s3://")) {
        return false;
    }
    char *path = location + strlen("s3://");
    out[BUCKET].value = strsep(&path, "/");
    out[PREFIX].value = path != NULL ? path : "";
    return out[BUCKET].value[0] != '\0' && strpbrk(out[BUCKET].value, ":@") == NULL;
}

enum err backup_url_parse(const char *url, struct arena *arena,
                          struct backup_url_setting out[BACKUP_URL_SETTINGS], struct err_text *text)
{
    for (int i = 0; i < BACKUP_URL_SETTINGS; i++) {
        out[i] = (struct backup_url_setting){parts[i].key, ""};
    }
    char *query = arena_strdup(arena, url);
    char *location = strsep(&query, "?");
    bool is_valid = url[strspn(url, NODE_PATH_CHARACTERS ":?&=[]")] == '\0' &&
                    parse_location(location, out) && parse_query(query, out);
    bool names_server = out[REGION].value[0] != '\0' || out[ENDPOINT].value[0] != '\0';
    if (!is_valid || names_server != (out[BUCKET].value[0] != '\0')) {
        /* The URL is left out, because it may contain a password. */
        return ERR_FAIL(text, ERR_INVALID,
                        "--backup: expected s3://BUCKET/PREFIX?region=REGION, "
                        "s3://BUCKET/PREFIX?endpoint=https://HOST:PORT or file:///DIRECTORY");
    }
    if (out[PREFIX].value[0] != '\0' && !ends_with(out[PREFIX].value, "/")) {
        out[PREFIX].value = arena_printf(arena, "%s/", out[PREFIX].value);
    }
    return ERR_NONE;
}
