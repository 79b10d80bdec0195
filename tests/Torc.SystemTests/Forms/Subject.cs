namespace Torc.SystemTests.Forms;

/// <summary>A value of one type, which <see cref="FormTwinTests"/> grows, changes, reads and shrinks.</summary>
internal abstract class Subject(Twin twin, Random random)
{
    protected const int ElementBytes = 500, BatchElements = 200;

    private const string CallFunction = "local function call(name, ...) return redis.call(name, KEYS[1], ...) end";

    /// <summary>The sizes to reach in turn, in units of about 500 bytes, and the form that each must have.</summary>
    public virtual (int Size, string Form)[] Stages =>
        [(6, "packed"), (120, "pages"), (640, "chunks"), (2_400, "paged"), (640, "paged"), (6, "packed")];

    /// <summary>If not, the subject compares replies with a model of its own.</summary>
    public virtual bool IsInRedis => true;

    public string Key { get; set; } = "";

    /// <summary>The value has the elements that are numbered from 0 to this size, with some exceptions.</summary>
    protected int Size { get; private set; }

    protected Twin Twin => twin;

    protected Random Random => random;

    public void Resize(int size)
    {
        for (; Size < size; Size = Math.Min(Size + BatchElements, size))
            Add([.. Enumerable.Range(Size, Math.Min(BatchElements, size - Size))]);
        for (; Size > size; Size = Math.Max(Size - BatchElements, size))
            Remove([.. Enumerable.Range(Math.Max(Size - BatchElements, size), Math.Min(BatchElements, Size - size))]);
    }

    /// <summary>Makes a few random changes and reads, without changing the size much.</summary>
    public abstract void Change();

    public abstract void ReadAll();

    /// <summary>A command that computes this value from an equal one and stores it, if the type has one.</summary>
    public virtual string[]? StoreCommand(string source) => null;

    protected static string Element(int number) => $"{number:D6}".PadRight(ElementBytes, (char)('a' + (number % 26)));

    protected abstract void Add(int[] numbers);

    protected abstract void Remove(int[] numbers);

    protected int Any() => random.Next(Size);

    /// <summary>Returns numbers from all over the value.</summary>
    protected int[] Scattered() => [.. Enumerable.Range(0, Math.Min(Size / 2, 100)).Select(_ => Any()).Distinct()];

    /// <summary>Runs commands on the key in a script, and compares the reply of the last.</summary>
    protected void RunScript(string body, params string[] arguments) =>
        twin.Write(["EVAL", $"{CallFunction} {body}", "1", Key, .. arguments]);
}
