using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Clients.Streaming;

namespace Torc.Commands.Streaming;

/// <summary>
/// Merges sources of packed elements that have the same order. It keeps one piece of each in memory, and yields to
/// other clients before each piece that it returns.
/// </summary>
internal abstract class ElementMerge : IPieceSource
{
    private readonly PlanSteps _steps;
    private readonly ElementOrder _order;
    private readonly Input[] _inputs;
    private readonly PriorityQueue<Input, Input> _heap;
    private readonly List<Input> _taken = []; // the inputs whose current elements have been used

    protected ElementMerge(PlanSteps steps, IEnumerable<(IPieceSource Source, RowKind Kind)> inputs, ElementOrder order)
    {
        _steps = steps;
        _order = order;
        _inputs = [.. inputs.Select((input, index) => new Input(index, input.Source, input.Kind, order))];
        _heap = new(Comparer<Input>.Create((left, right) =>
            Compare(left, right) is not 0 and int byElement ? byElement : left.Index - right.Index));
        _taken.AddRange(_inputs);
    }

    public bool IsAtEnd { get; private set; }

    protected int InputCount => _inputs.Length;

    public PlanStep Read(ByteWriter to) => PlanStep.Run(Merge(to));

    public void Restart()
    {
        IsAtEnd = false;
        _heap.Clear();
        _taken.Clear();
        _taken.AddRange(_inputs);
        foreach (Input input in _inputs)
            input.Restart();
    }

    /// <summary>Writes the result for equal elements, which are listed in the order of their inputs.</summary>
    protected abstract void Combine(List<Input> equal, ByteWriter to);

    /// <summary>Whether the result has no more elements once an input has none.</summary>
    protected virtual bool EndsWith(Input input) => false;

    private int Compare(Input left, Input right) =>
        _order.Compare(left.Current, left.Bytes, right.Current, right.Bytes);

    private IEnumerable<PlanStep> Merge(ByteWriter to)
    {
        yield return _steps.Yield();
        for (long readBytes = 0; !IsAtEnd && readBytes < _steps.Options.ReplyPieceBytes;)
        {
            foreach (Input input in _taken)
            {
                bool hasElement;
                while (!(hasElement = input.TryMoveNext()) && !input.Source.IsAtEnd)
                    yield return input.ReadMore();
                if (hasElement)
                    _heap.Enqueue(input, input);
                else
                    IsAtEnd |= EndsWith(input);
            }
            _taken.Clear();
            IsAtEnd |= _heap.Count == 0;
            if (IsAtEnd)
                break;
            do
            {
                _taken.Add(_heap.Dequeue());
                readBytes += _taken[^1].Packed.Length + ElementReplies.ElementOverheadBytes;
            }
            while (_heap.Count > 0 && Compare(_heap.Peek(), _taken[0]) == 0);
            Combine(_taken, to);
        }
    }

    /// <summary>A source and its current element. An element may span several pieces of the source.</summary>
    protected sealed class Input(int index, IPieceSource source, RowKind kind, ElementOrder order)
    {
        public int Index => index;

        public IPieceSource Source => source;

        public RowKind Kind => kind;

        public ByteWriter Bytes { get; } = new(0);

        public LocatedElement Current { get; private set; }

        public ReadOnlySpan<byte> Packed => Current.PackedIn(Bytes);

        public ElementReader Element => PackedElements.Read(kind, Packed);

        public bool TryMoveNext()
        {
            if (!LocatedElement.TryAt(Bytes, Current.End, kind, order, out LocatedElement next))
                return false;
            Current = next;
            return true;
        }

        public PlanStep ReadMore()
        {
            Bytes.DropFirst(Current.End);
            Current = default;
            return source.Read(Bytes);
        }

        public void Restart()
        {
            Bytes.Clear();
            Current = default;
            source.Restart();
        }
    }
}
