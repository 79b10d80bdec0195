using Torc.Commands.Search.Indexes;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;
using Torc.Search.Definitions;
using Torc.Search.SqlScans;

namespace Torc.Commands.Sql;

/// <summary>
/// One shard's part of an SQL scan over a key prefix. It uses no index, and reads each row from memory or disk. Its
/// partial result has the format of a <see cref="RowsQuery"/>.
/// </summary>
internal sealed class PrefixRowsJob : PrefixJob
{
    private readonly RowDocuments _documents = new();
    private byte[] _prefix = [];
    private RowScan _scan = null!;
    private RowProcessor _filter = null!;

    protected override byte[] Prefix => _prefix;

    protected override bool IsFull => _filter.IsFull;

    public override bool Open()
    {
        try
        {
            (_prefix, _scan) = (Arguments[2].ToArray(), RowsQuery.DecodeScan(Arguments[RowsQuery.ScanArgumentIndex], Shard.Options.Search.Limits));
            _filter = new RowProcessor(_scan);
        }
        catch (SearchException refusal)
        {
            Fail(refusal.Message);
        }
        return Error is null;
    }

    public override IEnumerable<PendingIoWait> Compute(ByteWriter partial)
    {
        foreach (PendingIoWait wait in ProcessAllRows())
            yield return wait;
        RowsQuery.WritePartial(_filter, partial);
    }

    protected override bool Wants(RowKind kind) => KindOf(kind) is { } documentKind && documentKind == (_scan.KeyType ?? documentKind);

    protected override string? TooLargeError(long bytes) => bytes > RowDocuments.JsonBytesMax
        ? $"exceeds the limit of {RowDocuments.JsonBytesMax} bytes for a table row"
        : null;

    protected override void ProcessRow(ReadOnlySpan<byte> key, in RowView row)
    {
        try
        {
            _filter.Add(key, KindOf(row.Kind)!.Value, _documents.FullDocument(row, WallMs));
        }
        catch (SearchException refusal)
        {
            Fail(refusal.Message);
        }
        if (_filter.IsTooLarge)
            Fail(RowScan.TooLargeError);
        else if (_filter.RowsRead > Shard.Options.Search.Limits.DocumentsReadMax)
            Fail($"ERR The query reads more than {Shard.Options.Search.Limits.DocumentsReadMax} documents (search-documents-max): narrow it");
    }

    private static DocumentKind? KindOf(RowKind kind) => DataTypes.Find(kind)?.IndexedAs;
}
