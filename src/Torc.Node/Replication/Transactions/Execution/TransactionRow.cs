using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// One key of a transaction: the row that was read, and the transaction's changes so far, which nobody
/// else sees before the commit.
/// </summary>
/// <remarks>
/// The row is either read directly during a turn of a shard (under the shard's lock), or returned by a hold, which
/// reserves the key at its coordinator.
/// A large row is not copied. Within a turn of its shard, commands run on a <see cref="LargeDraft"/>, a set of edits
/// that can be rolled back. Otherwise they are sent to the row's coordinator (<see cref="RemoteCommands"/>). In both
/// cases the result is a patch.
/// </remarks>
internal sealed class TransactionRow : ITurnRow
{
    /// <summary>The lowest provisional version. Versions within a transaction only order its own writes.</summary>
    private static readonly Version FirstVersion = new(1, 0);

    /// <summary>Buffers that have grown beyond this size are freed before the object is reused.</summary>
    private const int RetainedBytesMax = 4096;

    /// <summary>The most keys that one transaction may use.</summary>
    public const int CountMax = 100_000;

    private readonly ByteWriter _key = new(32);
    private ByteWriter _bytes = new(64), _delta = new(64);
    private Version _version, _commitVersion;
    private RowKind _kind; // this field and the next three describe the row as it was read
    private byte[] _value = [];
    private long _deadlineMs;
    private ItemAttributes _attributes;
    private bool _isOnQuorum, _isChanged;
    private bool _wasExpired; // the key had already expired when it was read
    private int _readBytes;
    private int? _changes;
    private LargeDraft? _draft;
    private LargeRow? _fetched; // a large row that had to be fetched in full; private to this transaction
    private RemoteCommands? _ownRemote; // the commands on the key's stored row, if that is large
    private List<MovedValue>? _moves; // the values that were moved to the key, in order, in this run or an earlier one
    private int _moveCount; // how many of them this run has moved
    private byte[]? _movedPatch; // set if the run has ended with the origin's manifest and these changes
    private bool _isPatch; // the value in _bytes is a patch
    private Version _rewritten; // the version under which an earlier run of this transaction rewrote the row

    /// <summary>The database number that clients use.</summary>
    public byte Keyspace { get; private set; }

    /// <summary>
    /// The keyspace that stores the database's keys. It can differ from the database number after SWAPDB.
    /// </summary>
    public byte StorageKeyspace { get; private set; }

    public int Partition { get; private set; }

    /// <summary>
    /// Whether the database is linearizable. If so, data that a command finds expired must be removed by the commit.
    /// </summary>
    public bool IsLinearizable { get; set; }

    public ReadOnlySpan<byte> Key => _key.Written;

    /// <summary>
    /// The version and digest of the row as it was read, which the replicas check at commit. Null for a hold below
    /// cluster level (feature version) 7. In a single turn on a key's only replica, it is set only to preserve the IDs
    /// of TORC.REQUEST.
    /// </summary>
    public RowReadState? Base { get; set; }

    /// <summary>
    /// Records the changes for change feeds, or null if none covers the key. For a hold, it must be set before the row
    /// arrives.
    /// </summary>
    public RowFeedCapture? FeedCapture { get; set; }

    /// <summary>The request ID and reply that the commit has to record in the row, if any.</summary>
    public byte[]? NewRequestRecord { get; set; }

    /// <summary>The length of the stored row, even of a large one.</summary>
    public int LengthWhenRead { get; private set; }

    /// <summary>The row's position in its <see cref="Workspace"/>.</summary>
    public int Number { get; set; }

    public bool IsManifest => ChunkManifest.IsManifest(_bytes.Written); // the row only lists a large value's chunks

    byte ITurnRow.Keyspace => StorageKeyspace;

    public Version Stamp => _commitVersion;

    bool ITurnRow.IsPatch => _isPatch;

    public ReadOnlySpan<byte> RequestIds => Base?.RequestIds;

    int ITurnRow.Bytes => Bytes + RequestIds.Length;

    int ITurnRow.GrowthBytes => SpaceNeed.ExtraBytes(Key.Length, Bytes + RequestIds.Length, _readBytes);

    /// <summary>The current size of the encoded row.</summary>
    public int Bytes => _bytes.Length;

    /// <summary>
    /// Like <see cref="Bytes"/>, but allows for the value that a hold returned, which stays in memory when a command
    /// replaces it.
    /// </summary>
    public int LoadedBytes => Math.Max(_bytes.Length, _value.Length);

    /// <summary>
    /// The stored length of a small row, or 0 for a large one. It is used to estimate memory, because the coordinator
    /// loads a small row in full even if the transaction asks only for its header.
    /// </summary>
    public int StoredBytes => IsSmall ? _readBytes : 0;

    /// <summary>The commands on a large row that stays at its coordinator, or null if the row is here.</summary>
    public RemoteCommands? Remote => Moved?.Commands ?? _ownRemote;

    /// <summary>
    /// The key that stores the chunks of the value that this run has last moved here, or null. Its coordinator
    /// evaluates <see cref="Remote"/>.
    /// </summary>
    public TransactionRow? Origin => Moved?.Origin;

    /// <summary>Whether the run has ended with the value of <see cref="Origin"/>, possibly with changes.</summary>
    public bool HasMovedManifest => _movedPatch is not null && IsManifest;

    /// <summary>Whether the commit gives the chunks of <see cref="Origin"/> to this key, instead of a copy.</summary>
    public bool IsHandedOver { get; set; }

    private MovedValue? Moved => _moveCount == 0 ? null : _moves![_moveCount - 1];

    /// <summary>Whether commands go to <see cref="Remote"/>. That ends when the transaction replaces the row.</summary>
    public bool IsRemote => _isPatch && Remote is not null;

    /// <summary>The ID of the most recently requested hold.</summary>
    public ulong HoldId { get; set; }

    /// <summary>
    /// The monotonic time at which that hold was requested. The hold's timeout starts no earlier than this.
    /// </summary>
    public long HoldRequestedMicros { get; set; }

    /// <summary>
    /// Whether the row has been read and may be used, either under a hold or within a turn of the shard.
    /// </summary>
    public bool IsHeld { get; private set; }

    /// <summary>The sequence number, within the transaction, of the last command that used this row.</summary>
    public int LastCommandNumber { get; set; }

    /// <summary>
    /// Whether the commit must write the row. It must if the transaction changed the row or has a request ID to record,
    /// or if an earlier write may not have reached a quorum and so has to be repeated before a reply reveals it.
    /// </summary>
    public bool IsToBeWritten => _isChanged || !_isOnQuorum || NewRequestRecord is not null;

    /// <summary>Whether the transaction has flushed the key's database since the key was held.</summary>
    public bool IsFlushed { get; private set; }

    /// <summary>Whether the last command found the key, or null if that command did not look it up.</summary>
    public bool? WasFound { get; private set; }

    /// <summary>
    /// Set if a command needed a page that is not in memory, used up its step, or ran out of memory. Its reply is then
    /// a placeholder, and the run has to be discarded.
    /// </summary>
    public PageFaultException? Fault { get; private set; }

    /// <summary>
    /// Whether the edits of a paged row (a very large value that is loaded page by page) use so much memory that no
    /// further transaction should be added to the same commit.
    /// </summary>
    public bool IsDraftLarge => _draft?.Paged?.IsDraftLarge == true;

    /// <summary>
    /// The number of writes to count in INFO: one for each command that changed the row here, or a total of one if the
    /// commands ran at the row's coordinator.
    /// </summary>
    public int Changes => _changes ?? 1;

    /// <summary>Whether a command such as GET has read the key, which resets its idle time.</summary>
    public bool IsAccessed { get; set; }

    /// <summary>The row's version when it was read, or None if the key did not exist.</summary>
    public Version Version { get; private set; }

    /// <summary>
    /// Like <see cref="Version"/>, but ignores rewrites, which store the same value under a new version.
    /// </summary>
    public Version LastChangeVersion => RewriteMarks.LastChangeOf(Version, RequestIds);

    /// <summary>
    /// Whether the replicas disagreed on the row when it was held, so that it may be a write that will be lost.
    /// </summary>
    public bool MayLackQuorum => !_isOnQuorum;

    /// <summary>
    /// The key's <see cref="LastChangeVersion"/> if a script used the key and then flushed its database, and otherwise
    /// null.
    /// </summary>
    public Version? VersionReadBeforeFlush { get; set; }

    /// <summary>Takes an object from the pool for the given key. <see cref="Return"/> gives it back.</summary>
    public static TransactionRow Rent(byte keyspace, byte storageKeyspace, ReadOnlySpan<byte> key, int partition)
    {
        TransactionRow row = FreeList<TransactionRow>.Rent();
        (row.Keyspace, row.StorageKeyspace, row.Partition) = (keyspace, storageKeyspace, partition);
        row._key.Write(key);
        return row;
    }

    /// <summary>Resets the object and returns it to the pool. It must not be used afterward.</summary>
    public void Return()
    {
        _key.ClearAndTrim(RetainedBytesMax);
        _bytes.ClearAndTrim(RetainedBytesMax);
        _delta.ClearAndTrim(RetainedBytesMax);
        (_value, _attributes) = ([], default);
        (_version, _commitVersion, Version) = (Version.None, Version.None, Version.None);
        (_kind, _deadlineMs, HoldId, HoldRequestedMicros, LastCommandNumber) = (RowKind.None, 0, 0, 0, 0);
        (_ownRemote, _draft, _fetched) = (null, null, null);
        _moves = null;
        _moveCount = 0;
        ForgetMovedManifest();
        Base = null;
        FeedCapture = null;
        NewRequestRecord = null;
        Fault = null;
        _rewritten = Version.None;
        VersionReadBeforeFlush = null;
        _changes = null;
        IsAccessed = IsLinearizable = IsHeld = IsFlushed = _isOnQuorum = _isChanged = _isPatch = _wasExpired = false;
        FreeList<TransactionRow>.Return(this);
    }

    /// <summary>Loads the row from the coordinator's reply to <see cref="HoldCommands.Hold"/>.</summary>
    public void TakeHoldReply(ReadOnlySpan<byte> reply)
    {
        var reader = new ReplyReader(reply);
        int strings = reader.ArrayHeader();
        _readBytes = (int)reader.BulkNumber();
        LengthWhenRead = _readBytes;
        SetOriginal(TransactionValue.Read(reader.Bulk(), reader.Bulk()));
        Version = new Version(reader.BulkNumber(), reader.BulkNumber());
        _commitVersion = new Version(reader.BulkNumber(), reader.BulkNumber());
        _isOnQuorum = reader.BulkNumber() != 0 || (!Version.IsNone && Version == _rewritten);
        // Eight strings are always present, and these two are optional (see HoldCommands.WriteReply).
        Base = strings > 8 ? RowReadState.Decode(reader.Bulk(), _commitVersion) : null;
        FeedCapture?.Expired = strings > 9 ? CapturedChange.Decode(reader.Bulk())[0] : null;
        IsHeld = true;
        Undo();
    }

    /// <summary>Handles the coordinator's reply to <see cref="RemoteRunCommand"/>.</summary>
    public void TakeRemoteReply(ReadOnlySpan<byte> reply)
    {
        // The row is no longer remote if another reply of this round has brought its entire value.
        if (Remote is { } remote && !remote.ReadReply(reply))
            (Origin ?? this).TakeEntireValue(remote.Value);
    }

    /// <summary>Makes the key's value the chunked value of another key, which a command has just stored here.</summary>
    public void TakeMovedValue(TransactionRow source, RowKind kind, long expiryMs, ReadOnlySpan<byte> manifest)
    {
        TransactionRow origin = source.Origin ?? source;
        RemoteCommands hold = origin._ownRemote!;
        _moves ??= [];
        if (_moveCount == _moves.Count || !_moves[_moveCount].IsBasedOn(hold))
        {
            _moves.RemoveRange(_moveCount, _moves.Count - _moveCount);
            _moves.Add(new MovedValue(origin, hold, source.Remote!.ForDestination(FeedCapture)));
        }
        byte[] unchanged = _moves[_moveCount++].BeginRun(kind, expiryMs, manifest);
        Replace(new TransactionValue(kind, unchanged, expiryMs, origin.Version));
    }

    private void TakeEntireValue(in TransactionValue value)
    {
        SetOriginal(value);
        Undo();
        _fetched = LargeRow.TryMake(Head, out LargeRow? large) ? large : null;
    }

    /// <summary>
    /// Ends a run whose remote commands have all been evaluated, and adopts the value that they produced.
    /// </summary>
    public void EndRun()
    {
        EndDraft();
        if (IsRemote && Moved is { } moved)
        {
            Replace(moved.Result);
            _movedPatch = moved.Patch;
        }
        else if (IsRemote && Remote!.ChangesKey)
        {
            Replace(Remote.Value);
        }
    }

    /// <summary>
    /// Loads a row that cannot change before the shard's turn ends. Such a row does not support <see cref="Undo"/>, so
    /// read it again instead. The caller must call <see cref="EndDraft"/> before the turn ends.
    /// </summary>
    public void Read(in RowView row, bool isLive, Version commitVersion, Absence absence)
    {
        Absence = absence;
        Version = isLive ? row.MaxVersion : Version.None;
        _commitVersion = commitVersion;
        _bytes.Clear();
        _draft = isLive && row.Large is LargeRow large ? new LargeDraft(large) : null;
        _version = isLive && _draft is null ? RowWriter.Copy(_bytes, row) : Version;
        LengthWhenRead = row.Length;
        _readBytes = _draft is null ? LengthWhenRead : 0;
        _wasExpired = !isLive && row.HasValue;
        _isChanged = _isPatch = false;
        IsHeld = _isOnQuorum = true;
    }

    /// <summary>
    /// Converts the edits of a large row into a patch, and restores the stored row. Call it after the last command of
    /// the turn.
    /// </summary>
    public void EndDraft()
    {
        Check.That(FeedCapture is not { Pending.Count: > 0 }); // or a commit would have a change without its feed entry
        if (_draft is not { } draft)
            return;
        RowView head = Head;
        RowWriter.BeginValue(_bytes, _version, head.Kind, head.ExpiryMs);
        draft.WritePatch(_bytes);
        draft.End();
        (_draft, _isPatch) = (null, true);
    }

    /// <summary>Records that the key is no longer held.</summary>
    public void OnHoldEnded() => IsHeld = false;

    /// <summary>Frees the value of a key that is not held. The next hold fetches it again.</summary>
    public void FreeValue()
    {
        Check.That(!IsHeld);
        SetOriginal(default(TransactionValue));
        Version = Version.None;
        Undo();
        _bytes.ClearAndTrim(RetainedBytesMax);
        _delta.ClearAndTrim(RetainedBytesMax);
    }

    /// <summary>Discards the transaction's changes to the row.</summary>
    public void Undo()
    {
        _isChanged = IsFlushed = false;
        NewRequestRecord = null;
        _changes = null;
        _moveCount = 0;
        ForgetMovedManifest();
        _isPatch = Remote is not null;
        Remote?.BeginRun();
        FeedCapture?.EntryCount = 0;
        _bytes.Clear();
        _draft?.End();
        _draft = _fetched is null ? null : new LargeDraft(_fetched);
        _version = Version.IsNone || _draft is not null
            ? Version
            : RowWriter.Value(_bytes, Version, _kind, _value, _deadlineMs, _attributes);
    }

    /// <summary>Empties the row, because the transaction has flushed its database.</summary>
    public void Flush()
    {
        EndDraft();
        _bytes.Clear();
        _version = Version.None;
        _isChanged = _isPatch = false;
        IsFlushed = _isOnQuorum = true;
    }

    /// <summary>Replaces the key's value, or deletes the key.</summary>
    public void Replace(in TransactionValue value)
    {
        EndDraft();
        _bytes.Clear();
        // SecondSuccessor derives a newer version without reading the clock.
        _version = value.WriteRow(_bytes, Version.Max(_version, FirstVersion).SecondSuccessor);
        (_isChanged, _isPatch) = (true, value.IsPatch);
        ForgetMovedManifest();
    }

    /// <summary>The chunk manifest if the transaction has stored the value in chunks, and otherwise null.</summary>
    public ChunkManifest? Manifest => ChunkManifest.IsManifest(_bytes.Written) ? Head.Large!.Manifest : null;

    /// <summary>The value without its header. These are the bytes that are split into chunks.</summary>
    public ReadOnlySpan<byte> Content => Head.Value[ValuePatch.HeaderBytesOf(Head.Kind, Head.Value)..];

    /// <summary>Whether the write is already chunked, or is too large for one log record.</summary>
    public bool NeedsChunks(ShardCore shard) => ChunkManifest.IsManifest(_bytes.Written) || ExceedsRecordSize(shard);

    /// <summary>
    /// Whether the log would refuse the row even in chunks. This is checked in advance, so that the transaction does
    /// not write only some of its keys.
    /// </summary>
    public bool IsTooLongFor(ShardForExecution shard) =>
        NeedsChunks(shard) && (_isPatch || Head.HasUnindexedExpiries || Head.Kind == RowKind.Json
            || (Head.IsChunked && ExceedsRecordSize(shard))
            || (Manifest?.Trees is null
                && Head.Length + Key.Length + ChunkedRows.RecordOverheadBytes > shard.Chunks.BytesMaxOf(Key)));

    /// <summary>Replaces the value with a chunk manifest.</summary>
    /// <param name="chunks">The chunks that contain its <see cref="Content"/>.</param>
    public void StoreInChunks(IReadOnlyList<ChunkId> chunks)
    {
        _delta.Clear();
        new ChunkManifest().WithCheckpoint(Head.Value[..^Content.Length].ToArray(), chunks, journalBytes: 0)
            .WriteManifest(_delta, _bytes.Written[..^Content.Length], Content.Length);
        (_bytes, _delta) = (_delta, _bytes);
    }

    /// <summary>Whether the value is here in full, and is not a draft, a patch or a chunk manifest.</summary>
    public bool IsSmall => _draft is null && !_isPatch && !IsManifest;

    /// <summary>Whether a command has written the row, possibly in an earlier transaction of the same group.</summary>
    public bool IsChanged => _isChanged;

    /// <summary>For a missing key, the versions by which WATCH detects that it was created and deleted again.</summary>
    public Absence Absence { get; private set; }

    public bool HasKey(byte storageKeyspace, ReadOnlySpan<byte> key) =>
        StorageKeyspace == storageKeyspace && Key.SequenceEqual(key);

    /// <summary>Returns true once, after the first command that replaces an expired value.</summary>
    public bool ShouldReportExpiryOnce()
    {
        bool removes = _wasExpired && _isChanged;
        _wasExpired &= !removes;
        return removes;
    }

    /// <summary>The key's entry in a write batch. The draft must have ended.</summary>
    public BatchKey ToBatchKey(ChunkedRows chunks, long wallMs, ByteWriter scratch)
    {
        RowReadState read = Base!.Value;
        if (!IsToBeWritten)
        {
            var unchanged = new BatchEntry(StorageKeyspace, Key.ToArray(), read.ReadVersion, []);
            return new((ushort)Partition, 0, read.ReadBelow, read.Digest, unchanged)
            {
                IsPromised = read.IsPromised,
                CountsAsAccess = IsAccessed,
            };
        }
        TransactionValue value = ValueAt(wallMs);
        _delta.Clear();
        bool isRow = RowView.TryDecode(value.WriteRow(_delta, _commitVersion), _delta.Written, out RowView row);
        Check.That(isRow);
        scratch.Clear();
        byte[] ids = _isChanged ? read.RequestIds : RequestIdsOfRewrite(chunks, read, wallMs);
        RowWriter.WithRequestIds(scratch, row, NewRequestRecord is null ? ids : AppliedRequests.Append(ids, NewRequestRecord));
        var entry = new BatchEntry(
            StorageKeyspace, Key.ToArray(), _commitVersion, scratch.Written.ToArray(), value.Base)
        {
            Origin = IsHandedOver && value.IsManifest && Origin is { } origin
                ? new MoveOrigin(origin.StorageKeyspace, origin.Key.ToArray(), origin.Version, _movedPatch!)
                : null,
        };
        return new BatchKey((ushort)Partition, 0, read.WriteBelow, read.Digest, entry)
        {
            IsPromised = read.IsPromised,
            Changes = Changes,
        };
    }

    /// <summary>
    /// Records that a batch has rewritten the row. If the next hold finds that version, a quorum has it.
    /// </summary>
    public void OnRewritten() => _rewritten = _commitVersion;

    /// <summary>
    /// Returns the request IDs for rewriting an unchanged row, plus a marker that says that the value is the same. A
    /// rewrite that drops expired data does change the key, so it gets no marker.
    /// </summary>
    private byte[] RequestIdsOfRewrite(ChunkedRows chunks, in RowReadState read, long wallMs)
    {
        if (Version.IsNone || Expirations.HasExpiredData(Head, wallMs) || IsUnchangedAndFull(chunks))
            return read.RequestIds;
        using var marked = new ByteWriter();
        marked.Write(read.RequestIds);
        RewriteMarks.Write(marked, _commitVersion, LastChangeVersion);
        return marked.Written.ToArray();
    }

    /// <summary>Whether the transaction has only read the row, and the row fills its log record.</summary>
    public bool IsUnchangedAndFull(ChunkedRows chunks) =>
        !_isChanged && chunks.FillsRecord(Key, LengthWhenRead, isLarge: _isPatch || Head.IsChunked);

    public TransactionValue ValueAt(long wallMs) =>
        _isPatch ? TransactionValue.OfPatch(Head, Version, wallMs) : TransactionValue.Of(Head, wallMs);

    /// <summary>Whether committing the row removes an expired value whose expiry no command has reported.</summary>
    public bool RemovesExpiredAt(long wallMs) =>
        IsToBeWritten && (_wasExpired || (!_isChanged && !Version.IsNone && KindAt(wallMs) == RowKind.None));

    /// <summary>
    /// Like <see cref="ValueAt"/>, but applies the patch to the fetched row and returns the entire value.
    /// </summary>
    public TransactionValue FullValueAt(long wallMs)
    {
        TransactionValue value = ValueAt(wallMs);
        if (!value.IsPatch)
            return value;
        using var whole = new ByteWriter(_value.Length);
        ValuePatch.Apply(_kind, _value, value.Value, whole);
        return new TransactionValue(_kind, whole.Written.ToArray(), value.DeadlineMs);
    }

    /// <summary>
    /// Runs a command on this key, and returns its keyspace notifications. A remote command that has not been evaluated
    /// yet runs as if the key were missing.
    /// </summary>
    public KeyEventList Run(
        Request request, Instant now, ShardForExecution shard, ByteWriter reply, in PageFaults faults = default)
    {
        if (_draft?.Paged is not { } paged)
            return RunUnlessFaulted(request, now, shard, reply, faults);
        PageFaults commandFaults = faults.AfterReplies(reply.Length);
        using PageFaults.Scope scope = commandFaults.Enter(paged.Cache, reply);
        try
        {
            if (Fault is null)
                View(out _); // applies the previous command's change, which may fault too
        }
        catch (PageFaultException fault)
        {
            Fault = fault;
        }
        return RunUnlessFaulted(request, now, shard, reply, commandFaults);
    }

    private KeyEventList RunUnlessFaulted(
        Request request, Instant now, ShardForExecution shard, ByteWriter reply, in PageFaults faults)
    {
        KeyEventList events = Fault is null ? RunCommand(request, now, shard, reply, faults) : default;
        if (Fault is not null)
            PageFaults.WriteRetryError(reply);
        return events;
    }

    private KeyEventList RunCommand(
        Request request, Instant now, ShardForExecution shard, ByteWriter reply, in PageFaults faults)
    {
        WasFound = request.Kind == CommandKind.Read ? true : null;
        if (IsLinearizable && !_isPatch && _draft is null && Expirations.HasExpiredData(Head, now.EarliestMs))
            _isOnQuorum = false; // makes the commit write the row, which removes the expired data
        if (IsRemote && Remote!.Kind == RowKind.None && FeedCapture is null && InternalCommands.OverwritesKey(request))
            Replace(default); // the key is known to be deleted, so its new value need not travel to its coordinator
        bool skipsOldValue = IsRemote && Remote!.IsUnused && InternalCommands.OverwritesKey(request)
            && (FeedCapture is null
                || (request.Arguments.ArgumentBytes > OutboxLimits.BackpressureBytes(shard.RecordBytesMax)
                    && !Head.IsExpired(now.EarliestMs)));
        if (skipsOldValue)
            // Run the command locally: it ignores the old value, and its new value would otherwise be sent twice.
            _isPatch = false;
        if (IsRemote && Remote!.TryAnswer(request, reply, out KeyEventList remoteEvents))
            return remoteEvents;
        if (IsManifest && _isChanged)
        {
            // Only a guess has brought the command here. The next run sends it to the moved value's origin.
            PageFaults.WriteRetryError(reply);
            return default;
        }
        if (request.Kind == CommandKind.Read)
        {
            var read = new ReadContext(request, now, reply);
            read.MapSource = shard;
            View(out read.MutableRow);
            read.EvaluateLiveness();
            WasFound = read.IsLive;
            if (_draft is null || !InternalCommands.TryReadEditedManifest(read, _draft))
                Fault = read.Run(faults);
            return default;
        }
        _delta.Clear();
        int replyStart = reply.Length;
        var context = new WriteContext(shard.ForHandlers, request, WriteMode.Transaction, now, _delta, reply);
        View(out context.MutableRow);
        if (FeedCapture is not null)
        {
            context.HidesExpiredValue = FeedCapture.Expired is not null && !_isChanged;
            context.MayExtendInChunks = FeedCapture.MayExtendInChunks;
            // Memcached CAS tokens are derived from the version. Provisional versions repeat across transactions, so
            // the salt keeps the tokens unique.
            context.StampSalt = StableHash.Combine(_commitVersion.Stamp, _commitVersion.ActorValue);
        }
        WriteResult write = context.Run(Version.Max(_version, FirstVersion).SecondSuccessor, faults);
        Fault = write.Fault;
        WasFound = write.Statistics.IsHit;
        if (Fault is not null || IsRemote)
            return default;
        if (SizeErrorOf(write, shard.Chunks) is { } sizeError)
        {
            reply.Truncate(replyStart);
            reply.LimitError(sizeError);
            return default;
        }
        if (skipsOldValue)
            FeedCapture?.RecordWithoutValues(context, write.Delta);
        else
            Fault = FeedCapture?.Record(shard.ForFeeds, context, write, isFirstChange: !_isChanged);
        if (Fault is not null)
            reply.Truncate(replyStart);
        if (Fault is not null || !write.IsChanged)
            return default;
        (_version, _isChanged) = (write.Version, true);
        _changes = _changes.GetValueOrDefault() + (write.Statistics.IsChange ? 1 : 0);
        if (write.Edit is { } edit)
        {
            _draft!.AddEdit(edit);
            return write.Events;
        }
        _draft?.End();
        (_bytes, _delta, _draft) = (_delta, _bytes, null);
        return write.Events;
    }

    /// <summary>The store would refuse such a write only after the commit, when the client has its reply.</summary>
    private string? SizeErrorOf(scoped in WriteResult write, ChunkedRows chunks) =>
        write.IsChanged && Key.Length > StorageOptions.KeyBytesMax
            ? $"{ErrorKinds.ValueTooLarge}: a key name can have {StorageOptions.KeyBytesMax} bytes"
        : write.Edit is not null && !chunks.MayGrow(Key, write.Edit)
            ? $"{ErrorKinds.ValueTooLarge}: the limit is {chunks.BytesMaxOf(Key)} bytes"
        : null;

    /// <summary>Pops from a large list without running a command. Returns false if a command has to do it.</summary>
    public bool TryPop(bool atHead, long wallMs, out ReadOnlySpan<byte> element)
    {
        element = default;
        // A queue run collects consecutive pops or pushes at one end of the list.
        if (FeedCapture is not null || _draft?.QueueRunAt(_version, wallMs, atHead, pops: true) is not { } run
            || !run.TryPop(out element))
            return false;
        return _isChanged = true;
    }

    /// <summary>Like <see cref="TryPop"/>, for a push. Near the size limit, it leaves the push to a command.</summary>
    public bool TryPush(bool atHead, long wallMs, ReadOnlySpan<byte> element, ShardForExecution shard)
    {
        if (FeedCapture is not null || _draft?.QueueRunAt(_version, wallMs, atHead, pops: false) is not { } run
            || !shard.Chunks.HasAmpleRoom(Key, run.RowBytes + element.Length, run.PushedBytes + element.Length))
            return false;
        run.Push(element);
        return _isChanged = true;
    }

    /// <summary>Adds an element to the end of a list that is all in memory, and returns the row's new length.</summary>
    public int Append(ReadOnlySpan<byte> element)
    {
        Check.That(!_isPatch && !IsManifest);
        View(out RowView row);
        Version version = Version.Max(_version, FirstVersion).SecondSuccessor;
        LargeEdit? edit = (row.Large as LargeRow)?.Push(version, expiryMs: 0, atHead: false, element);
        if (edit is not null)
            _draft!.AddEdit(edit);
        else
            AppendInPlace(row.Value, version, element);
        _version = version;
        _isChanged = true;
        _changes ??= 0;
        return (int)(edit?.Length ?? _bytes.Length);
    }

    /// <summary>Copies the list only if its header changes length, so that many appends take linear time.</summary>
    private void AppendInPlace(ReadOnlySpan<byte> packed, Version version, ReadOnlySpan<byte> element)
    {
        var elements = new ElementReader(RowKind.List, packed, wallMs: 0);
        ReadOnlySpan<byte> content = packed[elements.NextOffset..];
        _delta.Clear();
        RowWriter.BeginValue(_delta, version, RowKind.List, expiryMs: 0);
        ElementWriter.WriteHeader(_delta, elements.Remaining + 1);
        if (_isChanged && _delta.Length + content.Length == _bytes.Length)
        {
            _delta.Written.CopyTo(_bytes.Patch(0, _delta.Length));
        }
        else
        {
            _delta.Write(content);
            (_bytes, _delta) = (_delta, _bytes);
        }
        ElementWriter.WriteBytes(_bytes, element);
    }

    /// <summary>
    /// Whether a commit would remove expired data from a key with a change feed, although no command has changed the
    /// key.
    /// </summary>
    public bool HasUnreportedExpiry(long wallMs) => FeedCapture is not null && IsToBeWritten && !_isChanged
        && (FeedCapture.Expired is not null || (_isPatch ? Head.IsExpired(wallMs) : Expirations.HasExpiredData(Head, wallMs)));

    /// <summary>
    /// Returns the key's type when it was read, and its type now. None means that the key does not exist.
    /// </summary>
    public (RowKind Read, RowKind Now) KindsAt(long wallMs)
    {
        RowKind read = !IsFlushed && (_deadlineMs == 0 || _deadlineMs > wallMs) ? _kind : RowKind.None;
        return (read, IsRemote ? Remote!.Kind ?? (Moved is null ? read : Kind) : KindAt(wallMs));
    }

    /// <summary>The current expiry time, or 0 if there is none or only the coordinator knows it.</summary>
    public long DeadlineMs => IsRemote ? 0 : Head.ExpiryMs;

    /// <summary>The type of the current value.</summary>
    public RowKind Kind => _draft?.Kind ?? Head.Kind;

    /// <summary>
    /// Returns the start of the value, including at least its header, or an empty span if the key is not of the given
    /// type.
    /// </summary>
    public ReadOnlySpan<byte> HeaderOf(RowKind kind) =>
        Head.Kind != kind ? default : _isPatch ? new ValuePatch(Head.Value).Header : Head.Value;

    /// <summary>
    /// A view of the current row. For a large value, it has only the metadata or the patch, and not the elements.
    /// </summary>
    private RowView Head
    {
        get
        {
            RowView row = RowView.Absent;
            bool isRow = _version.IsNone
                || RowView.TryDecode(_version, _draft is null ? _bytes.Written : _draft.Summary, out row);
            Check.That(isRow);
            return row;
        }
    }

    /// <summary>The type of <see cref="ValueAt"/>, which cannot build the value of a draft from its summary.</summary>
    private RowKind KindAt(long wallMs) =>
        _draft is null ? ValueAt(wallMs).Kind : Head.IsLive(wallMs) ? Kind : RowKind.None;

    private bool ExceedsRecordSize(ShardCore shard) =>
        _isChanged && Key.Length + Bytes + ChunkedRows.RecordOverheadBytes > shard.RecordBytesMax / (_isPatch ? 2 : 1);

    private void View(out RowView row)
    {
        if (_draft is not null)
            _draft.View(_version, out row);
        else
            row = _isPatch ? RowView.Absent : Head;
    }

    private void ForgetMovedManifest()
    {
        _movedPatch = null;
        IsHandedOver = false;
    }

    private void SetOriginal(in TransactionValue value)
    {
        (_kind, _value, _deadlineMs, _attributes) = (value.Kind, value.Value.ToArray(), value.DeadlineMs, value.Attributes);
        _wasExpired = value.IsExpired;
        Absence = value.Kind == RowKind.None ? Absence.Decode(value.Value) : default;
        _fetched = null;
        _moves = null;
        _moveCount = 0;
        _ownRemote = value.IsPatch ? new RemoteCommands(_readBytes, FeedCapture) : null;
    }
}
