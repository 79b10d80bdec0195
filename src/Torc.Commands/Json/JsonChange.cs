using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>A change of one value, which applies to both forms of a document. All text is compact JSON.</summary>
internal abstract record JsonChange
{
    public sealed record Replace(byte[] Text) : JsonChange;

    /// <summary>Appends to a string.</summary>
    public sealed record Append(byte[] Quoted) : JsonChange;

    /// <summary>Adds a member, whose quoted name is new, at the end of an object.</summary>
    public sealed record AddMember(byte[] Name, byte[] Value) : JsonChange;

    /// <summary>Applies a JSON merge patch (RFC 7396).</summary>
    public sealed record Merge(JsonTree Patch) : JsonChange;

    /// <summary>Trims an array, pops an element, or inserts elements. Indexes are those before the change.</summary>
    public sealed record Elements : JsonChange
    {
        private Elements()
        {
        }

        public static Elements None { get; } = new();

        /// <summary>The index that the first inserted element gets, or -1.</summary>
        public int InsertedAt { get; private init; } = -1;

        public byte[][] Inserted { get; private init; } = [];

        private int KeptStart { get; init; }

        private int KeptEnd { get; init; } = int.MaxValue;

        private int Popped { get; init; } = -1;

        public static Elements Insert(int index, byte[][] values) => new() { InsertedAt = index, Inserted = values };

        public static Elements Pop(int index) => new() { Popped = index };

        public static Elements Trim(int start, int end) => new() { KeptStart = start, KeptEnd = end };

        public bool Keeps(int index) => index >= KeptStart && index < KeptEnd && index != Popped;

        /// <summary>Whether a range of indexes is trimmed off entirely.</summary>
        public bool KeepsNone(int start, int end) => end <= KeptStart || start >= KeptEnd;

        /// <summary>
        /// Whether a range of indexes loses or gains an element. Inserted elements join the element before them, if
        /// there is one.
        /// </summary>
        public bool Affects(int start, int end) => start < KeptStart || end > KeptEnd
            || (Popped >= start && Popped < end)
            || (InsertedAt == 0 ? start == 0 : InsertedAt > start && InsertedAt <= end);
    }
}
