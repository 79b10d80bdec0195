using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Steps;

/// <summary>A handler's state that stays useful when the row's content is edited.</summary>
public interface IEditFollower
{
    /// <summary>Discards what an edit has made invalid, and returns the work in bytes that it takes to redo.</summary>
    /// <param name="offset">The offset in the content, with all earlier splices applied.</param>
    /// <param name="removed">The number of bytes removed.</param>
    /// <param name="added">The number of bytes inserted.</param>
    long OnSplice(long offset, long removed, long added);
}

/// <summary>
/// The state of one command between its steps (<see cref="RequestSteps"/>). The state must be consistent whenever the
/// handler reads the row or calls <see cref="Advance"/>, because both can abort it. The handler may also run again
/// after it has finished. Unless the state is an <see cref="IEditFollower"/>, it is discarded when the content changes.
/// </summary>
public sealed class CommandProgress
{
    private const int DefaultStepBytes = 512 << 10;

    private readonly RequestSteps? _request;
    private LargeRow? _row;
    private object? _state;
    private long _workBytes;
    private (LargeContent Content, long Length, ulong HashSum) _basis;
    private SpliceTrail.Link? _lastSplice;
    private int _locks;

    internal CommandProgress(RequestSteps? request) => _request = request;

    /// <summary>For a command that never pauses, and keeps no state.</summary>
    public static CommandProgress None { get; } = new(request: null);

    public int StepBytes => _request?.StepBytes ?? DefaultStepBytes;

    /// <summary>Returns the progress of the running command. A handler calls it at most once.</summary>
    public static CommandProgress Of(scoped in RowView row)
    {
        if (row.Large is not LargeRow { Steps: { StepBytes: > 0 } access } large)
            return None;
        RequestSteps request = access.Request ?? new RequestSteps(access.StepBytes);
        large.Steps = access with { Request = request };
        return request.ProgressOn(large);
    }

    /// <summary>Returns the state of the previous step, or a new one.</summary>
    public T Resume<T>()
        where T : class, new()
    {
        if (_state is T earlier)
            return earlier;
        var state = new T();
        if (_row is null)
            return state;
        _state = state;
        if (state is IEditFollower)
            _lastSplice = _row.FollowSplices();
        else
            _basis = BasisOf(_row);
        return state;
    }

    /// <summary>Reports work that the state already includes. It throws if that ends the step.</summary>
    public void Advance(long bytes)
    {
        if (_request is null)
            return;
        _workBytes += bytes;
        _request.Spend(bytes);
    }

    /// <summary>
    /// Drops the state of a finished command if its work is cheap to repeat. Returns true if the caller may then
    /// recycle the state's objects.
    /// </summary>
    public bool TryForget()
    {
        if (_request is null)
            return true;
        if (_workBytes > _request.AllowanceBytes)
            return false;
        _request.OnWorkForgotten(_workBytes);
        Clear();
        return true;
    }

    internal void Bind(LargeRow row)
    {
        if (_state is not null && !TryKeepState(row))
        {
            _request!.OnRestart(_workBytes);
            Clear();
        }
        _row = row;
        _locks = _request!.Locks;
    }

    private static (LargeContent, long, ulong) BasisOf(LargeRow row) =>
        (row.Content, row.Content.Length, row.Content.HashSum);

    private bool TryKeepState(LargeRow row)
    {
        if (_state is not IEditFollower follower)
            return _basis == BasisOf(row);
        if (row != _row)
            return false;
        // The splices on a locked row are the transaction's own, which each step undoes and then repeats.
        bool isUnchanged = _locks > 0 && _locks == _request!.Locks;
        for (SpliceTrail.Link? splice = _lastSplice!.Next; !isUnchanged && splice is not null; splice = splice.Next)
        {
            if (splice == SpliceTrail.Link.Overflow)
                return false;
            long invalidated = follower.OnSplice(splice.Offset, splice.Removed, splice.Added);
            _workBytes -= invalidated;
            _request!.OnWorkInvalidated(invalidated);
        }
        _lastSplice = row.FollowSplices();
        return true;
    }

    private void Clear()
    {
        _state = null;
        _workBytes = 0;
        _basis = default;
        _lastSplice = null;
    }
}
