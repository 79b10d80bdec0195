using System.Text;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Streaming;

/// <summary>Fetches the pieces of a <see cref="ReplyCursor"/>, and keeps it open until the command ends.</summary>
/// <remarks>
/// If the cursor is lost, the read runs again, usually at another replica. The new cursor takes over only if it reads
/// the same version of the row, and if the bytes that have been used already, which are skipped, have the same
/// checksum. They can differ because hash fields have expired since.
/// </remarks>
internal sealed class ReplyFetcher : IPieceSource
{
    private const int ReopensMax = 3;

    private const string LostError =
        "UNAVAILABLE the replica that was reading the value has failed or ran out of memory, and no other has the same "
        + "version; try again";

    private readonly PlanSteps _steps;
    private ReplyHandle _handle;
    private uint _number; // of the last piece that has arrived
    private bool _restarts;
    private (long Bytes, uint Checksum) _used, _fetched; // by the caller, and from the current cursor
    private PieceStatus? _status; // of the last request, or null if it has failed
    private int _reopens; // since the last progress

    public ReplyFetcher(PlanSteps steps, ReplyHandle handle)
    {
        _steps = steps;
        _handle = handle;
        steps.Heartbeat += () => steps.Expect(Issue(PieceAction.KeepAlive));
        steps.Ended += () => steps.Expect(Issue(PieceAction.Close));
    }

    public bool IsAtEnd { get; private set; }

    private PlanContext Context => _steps.Context;

    private long NowMicros => Context.Session.Now.MonotonicMicros;

    /// <summary>The time until which requests that fail from now on are repeated.</summary>
    private long RetryEndMicros => NowMicros + (2 * _steps.Options.OperationTimeoutMs * Instant.MicrosPerMs);

    public PlanStep Read(ByteWriter to) => PlanStep.Run(Fetch(to));

    public void Restart()
    {
        _restarts = _number > 0;
        _used = default;
        _fetched = default;
        IsAtEnd = false;
    }

    private IEnumerable<PlanStep> Fetch(ByteWriter to)
    {
        for (long endMicros = RetryEndMicros; ;)
        {
            int part = Issue(_restarts ? PieceAction.Restart : PieceAction.Read);
            yield return _steps.Await(part, reply => OnPiece(reply, to));
            if (_status is PieceStatus.More or PieceStatus.Last)
                yield break;
            if (_status is null && NowMicros < endMicros && Context.Session.View.IsUp(_handle.Node))
            {
                yield return _steps.Sleep();
                continue;
            }
            if (_status != PieceStatus.Pending)
                yield return PlanStep.Run(Reopen());
            endMicros = RetryEndMicros;
        }
    }

    private int Issue(PieceAction action)
    {
        Request request = Context.NewRequest(PieceCommand.Name);
        new PieceCommand(_handle.Node, _handle.Cursor, _number + 1, action).AddTo(request.Arguments, _handle.Key);
        return Context.Issue(request);
    }

    private void OnPiece(ReadOnlySpan<byte> reply, ByteWriter to)
    {
        _status = ReplyReader.IsError(reply) ? null : (PieceStatus)ReplyReader.BulkOf(reply)[0];
        if (_status is not (PieceStatus.More or PieceStatus.Last))
            return;
        _number++;
        _restarts = false;
        IsAtEnd = _status == PieceStatus.Last;
        ReadOnlySpan<byte> piece = ReplyReader.BulkOf(reply)[1..];
        int skipped = (int)Math.Min(piece.Length, _used.Bytes - _fetched.Bytes);
        _fetched = (_fetched.Bytes + skipped, Crc32C.Compute(piece[..skipped], _fetched.Checksum));
        if (_fetched != _used)
        {
            if (IsAtEnd || _fetched.Bytes == _used.Bytes)
                _steps.Fail(LostError);
            return;
        }
        piece = piece[skipped..];
        to.Write(piece);
        _used = (_used.Bytes + piece.Length, Crc32C.Compute(piece, _used.Checksum));
        _fetched = _used;
        _reopens = piece.IsEmpty ? _reopens : 0;
    }

    private IEnumerable<PlanStep> Reopen()
    {
        bool isOpen = false;
        for (long endMicros = RetryEndMicros; !isOpen;)
        {
            if (_reopens == ReopensMax || NowMicros > endMicros)
                yield return _steps.Fail(LostError);
            Request read = Context.NewRequest(Encoding.ASCII.GetString(_handle.Arguments[0]));
            foreach (byte[] argument in _handle.Arguments.Skip(1))
                read.Arguments.Add(argument);
            read.Streaming = ReplyStreaming.Accepted;
            yield return _steps.Await(Context.Issue(read, _handle.KeyIndex), reply => isOpen = TryAdopt(reply));
            if (!isOpen)
                yield return _steps.Sleep();
        }
        _reopens++;
    }

    private bool TryAdopt(ReadOnlySpan<byte> reply)
    {
        if (ReplyReader.IsError(reply) && ErrorKinds.IsStoreFailure(ReplyReader.ErrorText(reply)))
            return false;
        Version version = _handle.Version;
        _handle = ReplyHandle.Is(reply) ? ReplyHandle.Read(reply) : _handle;
        if (!ReplyHandle.Is(reply) || _handle.Version != version)
            _steps.Fail(LostError);
        _number = 0;
        _restarts = false;
        _fetched = default;
        return true;
    }
}
