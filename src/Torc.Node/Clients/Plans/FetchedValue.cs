using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Plans;

/// <summary>
/// A key's value and expiry time, which RENAME, COPY and similar commands read and then write to another key. This
/// class builds the requests for both steps, and parses the reply of the internal read command, <c>torc.row</c>.
/// </summary>
internal sealed class FetchedValue
{
    private readonly byte[] _value;
    private readonly ulong _expiresAtMs;
    private readonly ulong _stamp;
    private readonly ulong _writerId;
    private readonly bool _isManifest; // the value is only the list of a large value's chunks
    private readonly byte[]? _patch;

    /// <summary>
    /// Creates a new value without an expiry time. The kind None means that the destination key is to be deleted.
    /// </summary>
    public FetchedValue(RowKind kind, ReadOnlySpan<byte> value) => (Kind, _value) = (kind, value.ToArray());

    /// <summary>Creates a new value that has an expiry time, or is the manifest of chunks that are stored.</summary>
    public FetchedValue(RowKind kind, ReadOnlySpan<byte> value, long expiryMs, bool isManifest)
        : this(kind, value)
    {
        _expiresAtMs = (ulong)expiryMs;
        _isManifest = isManifest;
    }

    private FetchedValue(FetchedValue other, ReadOnlySpan<byte> value)
        : this(other.Kind, value) => _expiresAtMs = other._expiresAtMs;

    private FetchedValue(scoped ref ReplyReader reader)
    {
        int fields = reader.ArrayHeader();
        Check.That(fields >= InternalCommands.RowFields);
        ulong kind = reader.BulkNumber();
        (Kind, _isManifest) = ((RowKind)(kind % InternalCommands.ManifestKind), kind >= InternalCommands.ManifestKind);
        _value = reader.Bulk().ToArray();
        _expiresAtMs = reader.BulkNumber();
        _stamp = reader.BulkNumber();
        _writerId = reader.BulkNumber();
        _patch = fields > InternalCommands.RowFields ? reader.Bulk().ToArray() : null;
    }

    public RowKind Kind { get; }

    /// <summary>The version of the source row when it was read.</summary>
    public Version Version => new(_stamp, _writerId);

    /// <summary>The bytes of a string, or the serialized elements of a collection.</summary>
    public ReadOnlySpan<byte> Value => _value;

    public long ExpiryMs => (long)_expiresAtMs;

    /// <summary>If the value is a manifest: the changes that the transaction has made to it, if any.</summary>
    public ReadOnlySpan<byte> Patch => _patch;

    /// <summary>Returns a row with another value, but the same type and expiry time.</summary>
    public FetchedValue With(ReadOnlySpan<byte> value) => new(this, value);

    public bool HasSameValue(FetchedValue other) => Kind == other.Kind && Value.SequenceEqual(other.Value);

    /// <summary>Reads a key from at least a quorum, to see every acknowledged write.</summary>
    public static void Fetch(PlanContext context, ReadOnlySpan<byte> key) =>
        Fetch(context, key, Levels.AtLeastQuorum(context.Call.ReadLevel));

    /// <summary>Reads a key. A chunked value above the given size, if any, is returned as its manifest.</summary>
    public static void Fetch(
        PlanContext context, ReadOnlySpan<byte> key, ConsistencyLevel level, int? wholeBytesMax = null)
    {
        Request request = context.NewRequest(InternalCommands.ReadRow);
        request.Arguments.Add(key);
        if (wholeBytesMax is { } bytes)
            NumberArgument.Add(request.Arguments, (ulong)bytes);
        request.ReadLevel = level;
        context.Issue(request);
    }

    /// <summary>Whether a reply is that of <c>torc.row</c>, and has a manifest in place of the value.</summary>
    public static bool IsManifest(ReadOnlySpan<byte> reply)
    {
        if (reply[0] != (byte)'*' || ReplyReader.IsNull(reply))
            return false;
        var reader = new ReplyReader(reply);
        reader.ArrayHeader();
        return reader.BulkNumber() >= InternalCommands.ManifestKind;
    }

    /// <summary>Parses the reply to <c>torc.row</c>. Returns null if the key does not exist.</summary>
    public static FetchedValue? From(ReadOnlySpan<byte> reply)
    {
        if (ReplyReader.IsNull(reply))
            return null;
        var reader = new ReplyReader(reply);
        return new FetchedValue(ref reader);
    }

    /// <summary>
    /// Writes the value and its expiry time to another key. With <paramref name="onlyIfMissing"/>, the request's reply
    /// is null if that key exists.
    /// </summary>
    public void Put(PlanContext context, ReadOnlySpan<byte> key, byte keyspace, bool onlyIfMissing)
    {
        // The internal SET emits no keyspace notification. Nodes of versions without pub/sub do not have it, so it is
        // used only once the cluster's feature level rules them out.
        string set = context.Session.View.Map!.Level < ClusterLevel.PubSub ? "set" : InternalCommands.Set;
        Request request = context.NewRequest(Kind switch
        {
            RowKind.None => "del",
            RowKind.String when !_isManifest => set,
            _ => InternalCommands.Put
        });
        request.Keyspace = keyspace;
        request.Arguments.Add(key);
        if (Kind == RowKind.String && !_isManifest)
            AddString(request, onlyIfMissing);
        else if (Kind != RowKind.None)
            AddCollection(request, onlyIfMissing);
        context.Issue(request);
    }

    /// <summary>Deletes the key that the row came from, if it still holds this row.</summary>
    public void Remove(PlanContext context, ReadOnlySpan<byte> key)
    {
        Request request = context.NewRequest(InternalCommands.Remove);
        request.Arguments.Add(key);
        NumberArgument.Add(request.Arguments, _stamp);
        NumberArgument.Add(request.Arguments, _writerId);
        context.Issue(request);
    }

    private void AddString(Request request, bool onlyIfMissing)
    {
        request.Arguments.Add(_value);
        if (_expiresAtMs != 0)
        {
            request.Arguments.Add("PXAT"u8);
            NumberArgument.Add(request.Arguments, _expiresAtMs);
        }
        if (onlyIfMissing)
            request.Arguments.Add("NX"u8);
    }

    private void AddCollection(Request request, bool onlyIfMissing)
    {
        request.WriteLevel = Levels.AtLeastGlobalQuorum(request.WriteLevel);
        NumberArgument.Add(request.Arguments, (ulong)((int)Kind + (_isManifest ? InternalCommands.ManifestKind : 0)));
        request.Arguments.Add(_value);
        NumberArgument.Add(request.Arguments, _expiresAtMs);
        if (onlyIfMissing)
            request.Arguments.Add("NX"u8);
    }
}
