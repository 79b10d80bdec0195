using System.Numerics;

namespace Torc.Search.Tables;

/// <summary>
/// A bitmap of consecutive document IDs that a query tests together. It starts at a multiple of 64, and lies within one
/// page of IDs. Each query clause clears the bits of the documents that do not match.
/// </summary>
internal readonly ref struct Window(int start, Span<ulong> words)
{
    public int Start { get; } = start;

    public Span<ulong> Words { get; } = words;

    public int End => Start + Words.Length * 64;

    public bool IsEmpty => !Words.ContainsAnyExcept(0UL);

    public void Add(int id) => Words[(id - Start) >> 6] |= 1UL << id;

    public void Remove(int id) => Words[(id - Start) >> 6] &= ~(1UL << id);

    public void IntersectWith(Window other)
    {
        for (int word = 0; word < Words.Length; word++)
            Words[word] &= other.Words[word];
    }

    public void Remove(Window other)
    {
        for (int word = 0; word < Words.Length; word++)
            Words[word] &= ~other.Words[word];
    }

    public Window CopyTo(Span<ulong> buffer)
    {
        Words.CopyTo(buffer);
        return new Window(Start, buffer[..Words.Length]);
    }

    /// <summary>
    /// Enumerates the document IDs in ascending order. The current ID may be removed during enumeration.
    /// </summary>
    public Enumerator GetEnumerator() => new(this);

    public ref struct Enumerator(Window window)
    {
        private readonly Window _window = window;
        private int _word = -1;
        private ulong _bits;

        public int Current { get; private set; }

        public bool MoveNext()
        {
            while (_bits == 0)
            {
                if (++_word == _window.Words.Length)
                    return false;
                _bits = _window.Words[_word];
            }
            Current = _window.Start + _word * 64 + BitOperations.TrailingZeroCount(_bits);
            _bits &= _bits - 1;
            return true;
        }
    }
}
