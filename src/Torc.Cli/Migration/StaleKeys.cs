using Torc.Cli.Client;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>
/// The keys whose values are wrong because a command could not be replayed, until they are copied from the source.
/// </summary>
/// <remarks>
/// The source is ahead of the import, so a copy cannot be stored at once: the commands in between would be applied
/// twice. The copy is read together with the source's offset, and stored when the replay reaches exactly that offset.
/// Until then, a command that uses a stale key is left out, and the keys that it writes become stale too.
/// </remarks>
internal sealed class StaleKeys(KeyCopier copier)
{
    private readonly HashSet<KeyName> _stale = [];

    /// <summary>
    /// The keys of recent commands that link several keys. They are read with the stale keys, because two lists that
    /// constantly exchange elements would otherwise make each other stale again and again.
    /// </summary>
    private readonly HashSet<KeyName> _linked = [];

    private KeyCopy? _copy;

    internal IReadOnlyCollection<KeyName> Names => _stale;

    internal bool IsEmpty => _stale.Count == 0;

    /// <summary>The offset at which <see cref="Advance"/> has to be called, if a copy is waiting.</summary>
    internal long? PendingCopyOffset => _copy?.Offset;

    /// <summary>Records that a write did not have its effect.</summary>
    /// <exception cref="IOException">The affected keys are unknown, so all keys must be copied again.</exception>
    internal void Add(PreparedWrite write)
    {
        KeyName[] written = write.WrittenKeys;
        if (write.WritesUndeclaredKeys || written.Length == 0)
            throw new IOException($"{write.Command} could not be replayed");
        _stale.UnionWith(written);
        if (write.Keys.Length > 1)
            _linked.UnionWith(written);
    }

    /// <summary>Returns true if the write depends on a stale key, and therefore has to be left out.</summary>
    internal bool SkipIfStale(PreparedWrite write)
    {
        if (IsEmpty || !(write.ReadsUndeclaredKeys || write.Keys.Any(_stale.Contains)))
            return false;
        Add(write);
        return true;
    }

    internal void Swap(int first, int second) =>
        _stale.UnionWith([.. _stale.Select(key => key.AfterSwapDb(first, second))]);

    internal void Clear()
    {
        _stale.Clear();
        _linked.Clear();
        _copy = null;
    }

    /// <summary>Reads and stores copies. Every command up to the position must have been applied or skipped.</summary>
    /// <exception cref="IOException">The keys cannot be copied individually.</exception>
    internal void Advance(Checkpoint position)
    {
        while (!IsEmpty)
        {
            _copy ??= Read(position);
            if (_copy.Offset > position.Offset)
                return;
            if (_copy.Offset < position.Offset)
                throw new IOException("the source reports an offset that does not match its replication stream");
            copier.Store(_copy.Values.Where(value => _stale.Contains(value.Key)));
            _stale.ExceptWith(_copy.Values.Keys);
            _copy = null;
        }
        _linked.Clear();
    }

    private KeyCopy Read(Checkpoint position)
    {
        int group = copier.SlotGroupOf(_stale.First());
        KeyName[] keys = [.. _stale.Union(_linked).Where(key => copier.SlotGroupOf(key) == group)];
        _linked.ExceptWith(keys);
        try
        {
            KeyCopy copy = copier.Read(keys);
            return copy.ReplicationId is null || copy.ReplicationId == position.ReplicationId
                ? copy
                : throw new IOException("the source has changed its replication ID");
        }
        catch (RefusedException error)
        {
            throw new IOException($"the source does not let the import read {keys[0]} ({error.Message})", error);
        }
    }
}
