using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Scripts.Replies;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts;

/// <summary>Builds the final reply of a script: its return value, or its error and the source location.</summary>
internal sealed class RunReply : IDisposable
{
    private const int KeptBytesMax = 16 * 1024;

    private readonly LuaState _state;
    private readonly ByteWriter _bytes = new();
    private readonly ReplyWriter _writer;
    private string _name = "";

    public RunReply(LuaState state)
    {
        _state = state;
        _writer = new ReplyWriter(_bytes, state.Heap);
    }

    public ReadOnlySpan<byte> Written => _bytes.Written;

    /// <summary>Clears the last reply. <paramref name="name"/> identifies the script in error messages.</summary>
    public void Reset(string name, RespProtocol protocol)
    {
        _name = name;
        _writer.Protocol = protocol;
        _bytes.ClearAndTrim(KeptBytesMax);
    }

    /// <summary>Writes the reply. Returns false if the script failed or its result could not be encoded.</summary>
    public bool Write(bool isSuccess, ScriptLimits limits)
    {
        _bytes.Clear();
        if (isSuccess)
        {
            try
            {
                _writer.ScriptProtocol = _state.Protocol;
                _writer.Write(_state.Result);
                return true;
            }
            catch (LuaError error)
            {
                _bytes.Clear();
                _state.Result = error.Value;
                _state.ErrorLocation = null;
                _state.HasExceededLimit = error.IsLimit;
            }
        }
        string location = _state.ErrorLocation is null ? "" : $" script: {_name}, on {_state.ErrorLocation}.";
        bool isOutOfMemory = ReferenceEquals(_state.Result.Text, LuaError.OutOfMemoryText);
        string message = isOutOfMemory ? $"ERR {limits.MemoryError}" : MessageOf(_state.Result);
        _bytes.Error(System.Text.Encoding.Latin1.GetBytes(message + location));
        return false;
    }

    public void Dispose() => _bytes.Dispose();

    /// <summary>Returns the message of a Lua error value, including the error code.</summary>
    public string MessageOf(in LuaValue error)
    {
        if (error.Table is { } table)
            return table[ReplyNames.Err].Text?.ToString() ?? "ERR unknown error";
        return $"ERR {NativeCall.Describe(error, _state.Heap)}";
    }
}
