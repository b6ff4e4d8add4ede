/* Keeps log.dirs.state.file, which has the lines "cluster.id=ID" and "directory=PATH".
 *
 * Happy path: the node reads the file -> it formats only the empty directories that are not listed
 * -> it lists them, before it stores anything in them.
 *
 * Failure modes: if the file cannot be read, every directory counts as listed. A directory that is
 * removed from the settings is removed from the file, so a new disk can be added at its path. */
#include "broker/server/formatted_dirs.h"

#include "broker/server/cluster_id.h"
#include "broker/server/server_internal.h"
#include "common/base/runbooks.h"

#define PATH_KEY       "directory="
#define CLUSTER_ID_KEY "\ncluster.id="

enum { FILE_MAX_BYTES = 1 << 20 };

enum file_state { FILE_ABSENT, FILE_READ, FILE_UNREADABLE };

struct formatted_dirs {
    struct broker *broker;
    void (*done)(struct broker *broker);
    enum file_state state;
    struct env_queue *queue;
    /* A worker uses the fields below while the job runs. */
    struct env_job job;
    char *path;
    struct bytes content; /* followed by a NUL byte */
    char cluster_id[64];
    enum err error;
    struct err_text text;
};

void formatted_dirs_append_header(struct bytes *out, const char *cluster_id)
{
    bytes_printf(out,
                 "# barnabasd does not format these log directories again by "
                 "itself." CLUSTER_ID_KEY "%s\n",
                 cluster_id);
}

void formatted_dirs_append_path(struct bytes *out, const char *path)
{
    size_t length = strlen(path);
    while (length > 1 && path[length - 1] == '/') {
        length--;
    }
    bytes_printf(out, "\n" PATH_KEY "%.*s\n", (int)length, path);
}

bool formatted_dirs_has_path(const char *content, const char *path)
{
    LOCAL_BYTES(line);
    formatted_dirs_append_path(&line, path);
    return strstr(content, (const char *)line.data) != NULL;
}

const char *formatted_dirs_next_path(char **rest)
{
    while (*rest != NULL) {
        const char *line = strsep(rest, "\n");
        if (starts_with(line, PATH_KEY)) {
            return line + strlen(PATH_KEY);
        }
    }
    return NULL;
}

bool formatted_dirs_parse_cluster_id(const char *content, char cluster_id[64])
{
    const char *line = strstr(content, CLUSTER_ID_KEY);
    return line != NULL && sscanf(line, CLUSTER_ID_KEY "%63s", cluster_id) == 1;
}

static bool is_listed(const struct formatted_dirs *self, const char *path)
{
    return self->state == FILE_READ
               ? formatted_dirs_has_path((const char *)self->content.data, path)
               : self->state == FILE_UNREADABLE;
}

static void submit_job(struct formatted_dirs *self, void (*done)(struct broker *broker))
{
    ASSERT(self->queue == NULL);
    self->done = done;
    self->queue = env_queue_open(self->broker->env, ENV_WORKER_META);
    env_job_submit(self->broker->env, self->queue, &self->job);
}

static void finish_job(struct formatted_dirs *self)
{
    env_queue_close(self->broker->env, self->queue);
    self->queue = NULL;
    self->done(self->broker);
}

static void read_file(struct env_job *job, struct env_fs *fs)
{
    struct formatted_dirs *self = CONTAINER_OF(job, struct formatted_dirs, job);
    self->error = env_fs_read_file(fs, self->path, FILE_MAX_BYTES, &self->content, &self->text);
    if (self->error != ERR_NONE) {
        return;
    }
    bytes_printf(&self->content, "%s", ""); /* Terminates the text. */
    if (!formatted_dirs_parse_cluster_id((const char *)self->content.data, self->cluster_id)) {
        self->error = ERR_FAIL(&self->text, ERR_CORRUPT, "%s has no cluster.id", self->path);
    }
}

static void on_read(struct env_job *job)
{
    struct formatted_dirs *self = CONTAINER_OF(job, struct formatted_dirs, job);
    self->state = self->error == ERR_NONE        ? FILE_READ
                  : self->error == ERR_NOT_FOUND ? FILE_ABSENT
                                                 : FILE_UNREADABLE;
    if (self->state == FILE_UNREADABLE) {
        env_warn(self->broker->env,
                 "cannot read log.dirs.state.file, so no empty log directory will be formatted: %s",
                 self->text.text);
    }
    finish_job(self);
}

void formatted_dirs_load(struct broker *broker, void (*done)(struct broker *broker))
{
    const char *path = settings_string(broker->settings->values, "log.dirs.state.file");
    if (path == NULL || path[0] == '\0' || broker->format_only) {
        done(broker);
        return;
    }
    broker->formatted_dirs =
        MEM_NEW(struct formatted_dirs, .broker = broker, .path = mem_strdup(path),
                .job = {.run = read_file, .done = on_read});
    submit_job(broker->formatted_dirs, done);
}

static void write_file(struct env_job *job, struct env_fs *fs)
{
    struct formatted_dirs *self = CONTAINER_OF(job, struct formatted_dirs, job);
    self->error =
        env_fs_replace(fs, self->path, self->content.data, self->content.size, &self->text);
}

static void on_written(struct env_job *job)
{
    struct formatted_dirs *self = CONTAINER_OF(job, struct formatted_dirs, job);
    if (self->error != ERR_NONE) {
        env_error(self->broker->env,
                  "cannot write log.dirs.state.file, so the next start may format the mount point "
                  "of a missing disk; make the file writable and restart: %s",
                  self->text.text);
    }
    finish_job(self);
}

static void encode(const struct formatted_dirs *self, struct bytes *out)
{
    const struct broker *broker = self->broker;
    formatted_dirs_append_header(out, broker->cluster_id);
    for (int i = 0; i < broker->all_dir_count; i++) {
        const char *path = server_dir_path(broker, i);
        if (broker->found[i].formatted || is_listed(self, path)) {
            formatted_dirs_append_path(out, path);
        }
    }
}

void formatted_dirs_store(struct broker *broker, void (*done)(struct broker *broker))
{
    struct formatted_dirs *self = broker->formatted_dirs;
    if (self == NULL) {
        done(broker);
        return;
    }
    ASSERT(broker->cluster_id[0] != '\0');
    struct bytes wanted = {0};
    encode(self, &wanted);
    bool is_current = self->state == FILE_READ && wanted.size == self->content.size &&
                      memcmp(wanted.data, self->content.data, wanted.size) == 0;
    bytes_free(&self->content);
    self->content = wanted;
    if (is_current) {
        done(broker);
        return;
    }
    self->job = (struct env_job){.run = write_file, .done = on_written};
    submit_job(self, done);
}

static bool is_automatic(const struct broker *broker)
{
    return settings_bool(broker->settings->values, "log.dirs.auto.format.enable");
}

static bool holds_metadata(const struct broker *broker, const char *path)
{
    return strcmp(path, server_dir_path(broker, broker->settings->metadata_dir_index)) == 0;
}

bool formatted_dirs_allow_format(const struct broker *broker, const char *path)
{
    const struct formatted_dirs *self = broker->formatted_dirs;
    if (broker->format_only || !is_automatic(broker)) {
        return broker->format_only;
    }
    /* A node that has run has a metadata directory, so an empty one at a new path is a typing error
     * or a disk that has yet to be mounted there. */
    return self == NULL || self->state == FILE_ABSENT ||
           (!is_listed(self, path) && !holds_metadata(broker, path));
}

static void describe_format_command(const struct broker *broker, const char *path,
                                    struct bytes *out)
{
    const struct formatted_dirs *self = broker->formatted_dirs;
    const char *config = broker->settings->config_file;
    bytes_printf(out, "`barnabasd format %s%s --ignore-formatted",
                 config != NULL ? "--config " : "", config != NULL ? config : "OPTIONS");
    /* A sole voter has no cluster left to join, so the command must not suggest the old id. */
    if (holds_metadata(broker, path) && broker->settings->cluster_id[0] == '\0' &&
        cluster_id_needs_voters(broker)) {
        bool is_known = self != NULL && self->state == FILE_READ;
        bytes_printf(out, " --cluster-id %s", is_known ? self->cluster_id : "ID");
    }
    bytes_printf(out, "`");
}

void formatted_dirs_describe_missing(const struct broker *broker, const char *path,
                                     struct bytes *out)
{
    ASSERT(!formatted_dirs_allow_format(broker, path));
    const char *cause = !is_automatic(broker) ? "and log.dirs.auto.format.enable is false"
                        : is_listed(broker->formatted_dirs, path)
                            ? "although this node has formatted it"
                            : "although this node has had its metadata in another directory";
    bytes_printf(out,
                 "%s has no meta.properties, %s: mount its disk, or correct the path. To accept a "
                 "new, empty disk, stop the node and run ",
                 path, cause);
    describe_format_command(broker, path, out);
    bytes_printf(out, " as the node's user; see " RUNBOOK_MISSING_DISK);
    if (holds_metadata(broker, path)) {
        bytes_printf(out, ". If most controllers have lost their disks, see " RUNBOOK_LOST_QUORUM);
    }
    if (is_automatic(broker) && holds_metadata(broker, path)) {
        bytes_printf(out, ". To start another cluster or join one, remove %s instead",
                     broker->formatted_dirs->path);
    }
}

void formatted_dirs_free(struct broker *broker)
{
    if (broker->formatted_dirs != NULL) {
        bytes_free(&broker->formatted_dirs->content);
        mem_free(broker->formatted_dirs->path);
    }
    MEM_FREE_AND_NULL(broker->formatted_dirs);
}
