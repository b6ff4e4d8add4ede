/* Streaming compression. Input is collected into blocks, because callers write a few bytes at a
 * time. With valid parameters the libraries fail only when memory runs out, which is fatal. */
#include "common/wire/compress.h"

#include <isa-l/igzip_lib.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <zlib.h>
#include <zstd.h>

#include "common/wire/wire.h"
#include "common/wire/snappy_framing.h"

enum { BLOCK_BYTES = 32 << 10, GZIP_WINDOW_BITS = 15 + 16, KAFKA_LZ4_DEFAULT_LEVEL = 9 };

struct fast_gzip {
    struct isal_zstream stream;
    uint8_t tables[ISAL_DEF_LVL2_MEDIUM];
};

struct compressor {
    enum batch_codec codec;
    struct bytes *out;
    struct bytes block; /* input that is not compressed yet */
    z_stream gzip;
    struct fast_gzip *fast_gzip; /* If set, it replaces `gzip`. */
    LZ4F_cctx *lz4;
    LZ4F_preferences_t lz4_preferences;
    ZSTD_CCtx *zstd;
};

static void gzip_begin(struct compressor *c, int level)
{
    if (level != COMPRESSION_FAST_GZIP_LEVEL) {
        level = level == COMPRESSION_DEFAULT_LEVEL ? Z_DEFAULT_COMPRESSION : level;
        int code =
            deflateInit2(&c->gzip, level, Z_DEFLATED, GZIP_WINDOW_BITS, 8, Z_DEFAULT_STRATEGY);
        ASSERT(code == Z_OK);
        return;
    }
    c->fast_gzip = mem_alloc(sizeof *c->fast_gzip);
    struct isal_zstream *stream = &c->fast_gzip->stream;
    isal_deflate_init(stream);
    stream->gzip_flag = IGZIP_GZIP;
    stream->level = 2;
    stream->level_buf = c->fast_gzip->tables;
    stream->level_buf_size = sizeof c->fast_gzip->tables;
}

static void fast_gzip_block(struct compressor *c, bool last)
{
    struct isal_zstream *stream = &c->fast_gzip->stream;
    stream->next_in = c->block.data;
    stream->avail_in = (uint32_t)c->block.size;
    stream->end_of_stream = last;
    do {
        stream->next_out = bytes_extend(c->out, BLOCK_BYTES);
        stream->avail_out = BLOCK_BYTES;
        int code = isal_deflate(stream);
        ASSERT(code == COMP_OK);
        c->out->size -= stream->avail_out;
    } while (stream->avail_in > 0 || (last && stream->internal_state.state != ZSTATE_END));
}

static void gzip_block(struct compressor *c, bool last)
{
    c->gzip.next_in = c->block.data;
    c->gzip.avail_in = (uInt)c->block.size;
    do {
        c->gzip.next_out = bytes_extend(c->out, BLOCK_BYTES);
        c->gzip.avail_out = BLOCK_BYTES;
        int code = deflate(&c->gzip, last ? Z_FINISH : Z_NO_FLUSH);
        ASSERT(code != Z_STREAM_ERROR);
        c->out->size -= c->gzip.avail_out;
    } while (c->gzip.avail_out == 0);
}

static void snappy_block(struct compressor *c)
{
    if (c->block.size == 0) {
        return;
    }
    size_t bound = snappy_max_compressed_length(c->block.size);
    size_t size = bound;
    uint8_t *to = bytes_extend(c->out, 4 + bound);
    snappy_status status =
        snappy_compress((const char *)c->block.data, c->block.size, (char *)to + 4, &size);
    ASSERT(status == SNAPPY_OK);
    wire_store_be(to, size, 4);
    c->out->size -= bound - size;
}

static void lz4_begin(struct compressor *c, int level)
{
    /* Match Kafka's choice of LZ4 compressor: the fast one at the default level, and the
     * high-compression one at any other level. liblz4 uses high compression only at level 3 and
     * above. */
    bool fast = level == COMPRESSION_DEFAULT_LEVEL || level == KAFKA_LZ4_DEFAULT_LEVEL;
    c->lz4_preferences = (LZ4F_preferences_t){
        .frameInfo = {.blockSizeID = LZ4F_max64KB, .blockMode = LZ4F_blockIndependent},
        .compressionLevel = fast ? 0 : (level < 3 ? 3 : level)};
    size_t result = LZ4F_createCompressionContext(&c->lz4, LZ4F_VERSION);
    ASSERT(!LZ4F_isError(result));
    result = LZ4F_compressBegin(c->lz4, bytes_extend(c->out, LZ4F_HEADER_SIZE_MAX),
                                LZ4F_HEADER_SIZE_MAX, &c->lz4_preferences);
    ASSERT(!LZ4F_isError(result));
    c->out->size -= LZ4F_HEADER_SIZE_MAX - result;
}

static void lz4_block(struct compressor *c, bool last)
{
    size_t bound = LZ4F_compressBound(c->block.size, &c->lz4_preferences) +
                   LZ4F_compressBound(0, &c->lz4_preferences);
    uint8_t *to = bytes_extend(c->out, bound);
    size_t size = LZ4F_compressUpdate(c->lz4, to, bound, c->block.data, c->block.size, NULL);
    ASSERT(!LZ4F_isError(size));
    size_t end = last ? LZ4F_compressEnd(c->lz4, to + size, bound - size, NULL) : 0;
    ASSERT(!LZ4F_isError(end));
    c->out->size -= bound - size - end;
}

static void zstd_begin(struct compressor *c, int level, size_t size_hint)
{
    enum { WINDOW_LOG_MIN = 10, WINDOW_LOG_MAX = 21 };
    /* Limit zstd's window and tables to the expected input size. Otherwise zstd would size them by
     * the compression level alone, and allocate about 700 MB at level 22. */
    int window_log = size_hint > 0 ? WINDOW_LOG_MIN : WINDOW_LOG_MAX;
    while (window_log < WINDOW_LOG_MAX && ((size_t)1 << window_log) < size_hint) {
        window_log++;
    }
    c->zstd = ZSTD_createCCtx();
    ASSERT(c->zstd != NULL);
    ZSTD_CCtx_setParameter(c->zstd, ZSTD_c_compressionLevel, level);
    ZSTD_CCtx_setParameter(c->zstd, ZSTD_c_windowLog, window_log);
    if (level > 2 * ZSTD_CLEVEL_DEFAULT) {
        ZSTD_CCtx_setParameter(c->zstd, ZSTD_c_hashLog, window_log);
        ZSTD_CCtx_setParameter(c->zstd, ZSTD_c_chainLog, window_log + 1);
    }
}

static void zstd_block(struct compressor *c, bool last)
{
    ZSTD_inBuffer in = {c->block.data, c->block.size, 0};
    size_t unflushed = 0;
    do {
        ZSTD_outBuffer out = {bytes_extend(c->out, BLOCK_BYTES), BLOCK_BYTES, 0};
        unflushed = ZSTD_compressStream2(c->zstd, &out, &in, last ? ZSTD_e_end : ZSTD_e_continue);
        ASSERT(!ZSTD_isError(unflushed));
        c->out->size -= out.size - out.pos;
    } while (in.pos < in.size || (last && unflushed > 0));
}

static void compress_block(struct compressor *c, bool last)
{
    switch (c->codec) {
    case BATCH_NONE:
        break;
    case BATCH_GZIP:
        (c->fast_gzip != NULL ? fast_gzip_block : gzip_block)(c, last);
        break;
    case BATCH_SNAPPY:
        snappy_block(c);
        break;
    case BATCH_LZ4:
        lz4_block(c, last);
        break;
    case BATCH_ZSTD:
        zstd_block(c, last);
        break;
    }
    c->block.size = 0;
}

struct compressor *compressor_new(enum batch_codec codec, int level, size_t size_hint,
                                  struct bytes *out)
{
    ASSERT(codec <= BATCH_ZSTD);
    struct compressor *c = MEM_NEW(struct compressor, .codec = codec, .out = out);
    if (codec == BATCH_GZIP) {
        gzip_begin(c, level);
    } else if (codec == BATCH_SNAPPY) {
        bytes_append(out, XERIAL_HEADER, XERIAL_HEADER_BYTES);
    } else if (codec == BATCH_LZ4) {
        lz4_begin(c, level);
    } else if (codec == BATCH_ZSTD) {
        zstd_begin(c, level, size_hint);
    }
    return c;
}

void compressor_write(struct compressor *c, const void *data, size_t size)
{
    if (c->codec == BATCH_NONE) {
        bytes_append(c->out, data, size);
        return;
    }
    for (size_t at = 0; at < size;) {
        if (c->block.size == BLOCK_BYTES) {
            compress_block(c, false);
        }
        size_t space = BLOCK_BYTES - c->block.size;
        size_t step = size - at < space ? size - at : space;
        bytes_append(&c->block, (const uint8_t *)data + at, step);
        at += step;
    }
}

void compressor_finish(struct compressor *c)
{
    compress_block(c, true);
    if (c->codec == BATCH_GZIP && c->fast_gzip == NULL) {
        deflateEnd(&c->gzip);
    }
    mem_free(c->fast_gzip);
    LZ4F_freeCompressionContext(c->lz4);
    ZSTD_freeCCtx(c->zstd);
    bytes_free(&c->block);
    mem_free(c);
}

enum err batch_compress(enum batch_codec codec, const void *data, size_t size, struct bytes *out,
                        struct err_text *text)
{
    if (codec > BATCH_ZSTD) {
        return ERR_FAIL(text, ERR_UNSUPPORTED, "compression codec %d is not known", (int)codec);
    }
    struct compressor *c = compressor_new(codec, COMPRESSION_DEFAULT_LEVEL, size, out);
    compressor_write(c, data, size);
    compressor_finish(c);
    return ERR_NONE;
}
